"""Keys and certificates of deploy/certificates.py survive a power cut, and the console's stays fit for phones."""

import os
import subprocess
from unittest import mock

import certificates
import machine
import main
import server

from tests.compat.secured import Authority
from tests.support import harness


class PowerCut(harness.TestCase):
    def test_each_file_is_synced_before_it_gets_its_name_and_its_folder_afterwards(self):
        folder, synced = self.folder.resolve(), []
        certificates.make_ca(folder)
        certificates.make_server(folder, ['localhost'])
        (folder / 'ca.pem').unlink()
        (folder / 'server.key').chmod(0o640)
        with mock.patch('os.fsync', lambda file: synced.append(os.readlink(f'/proc/self/fd/{file}'))):
            certificates.make_ca(folder)
            certificates.replace_server(folder)
        names = 'ca.key', 'ca.pem', 'server.key', 'server.pem'
        self.assertEqual(synced, [str(path) for name in names for path in (folder / f'.{name}.new', folder)])
        self.assertEqual([(folder / name).stat().st_mode & 0o777 for name in ('ca.key', 'server.key')], [0o600, 0o640])


class Console(harness.TestCase):
    def test_it_meets_apples_rules_and_follows_its_age_the_names_and_the_ca(self):
        certificates.make_ca(self.folder)
        certificates.make_server(self.folder, ['log.example.org'])

        def made():
            return certificates.make_console(self.folder).read_text(), (self.folder / 'console.key').read_text()

        def shown(*words):
            command = ['openssl', 'x509', '-noout', '-in', self.folder / 'console.pem', *words]
            return subprocess.run(command, capture_output=True, text=True, check=False).stdout

        with mock.patch.object(certificates, 'CONSOLE_DAYS', 179):
            expiring, key = made()
        renewed = made()
        self.assertEqual((renewed[0] == expiring, renewed[1], made()), (False, key, renewed))
        self.assertIn('will expire', shown('-checkend', str(398 * 86_400)))
        self.assertRegex(shown('-text'), '(?s)SHA256.*TLS Web Server Authentication.*DNS:log.example.org')
        certificates.make_server(self.folder, ['192.0.2.7'])
        self.assertEqual(made()[1], key)
        self.assertIn('192.0.2.7', shown('-text'))
        (self.folder / 'ca.pem').unlink()
        certificates.make_ca(self.folder)
        self.assertNotEqual(made()[1], key)

    def test_one_that_was_issued_while_the_clock_was_ahead_is_replaced(self):
        authority = Authority(self.folder)
        certificates.make_server(self.folder, ['localhost'])
        certificate = certificates.make_console(self.folder)
        authority.request('console', '-addext', 'subjectAltName=DNS:localhost', '-out', 'console.csr')
        dates = '-startdate', '20980101000000Z', '-enddate', '20990101000000Z'
        signing = '-config', 'signing.cnf', '-cert', 'ca.pem', '-keyfile', 'ca.key'
        authority.openssl('ca', '-batch', '-notext', *signing, *dates, '-in', 'console.csr', '-out', certificate)
        certificates.make_console(self.folder)
        verified = subprocess.run(['openssl', 'verify', '-CAfile', authority.file, certificate], capture_output=True, check=False)
        self.assertEqual(verified.returncode, 0, verified.stderr)

    def test_the_timer_renews_it_although_a_service_is_masked(self):
        ca, handed_out = self.folder / 'ca', self.folder / 'console/console.pem'
        for folder in (ca, handed_out.parent):
            folder.mkdir()
        certificates.make_ca(ca)
        certificates.make_server(ca, ['log.example.org'])
        with (
            mock.patch.multiple(server, CA=ca, ETC=self.folder),
            mock.patch.object(main, 'LOCK', self.folder / 'lock'),
            mock.patch.object(machine.Service, 'show', return_value='masked'),
            mock.patch.object(machine, 'replace', lambda path, text, _: path.write_text(text)),
            mock.patch.multiple(os, geteuid=lambda: 0, umask=mock.DEFAULT),
            mock.patch('sys.argv', ['setup', '--renew-console-certificate']),
        ):
            self.assertEqual(main.main(), 0)
        self.assertEqual(handed_out.read_text(), (ca / 'console.pem').read_text())
