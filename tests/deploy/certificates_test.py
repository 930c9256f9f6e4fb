"""Keys and certificates of deploy/certificates.py survive a power cut, and the console's stays fit for phones."""

import os
import subprocess
from unittest import mock

import certificates
import console_certificate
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
    def test_it_meets_apples_rules_and_follows_its_age_and_the_ca(self):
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
        (self.folder / 'ca.pem').unlink()
        certificates.make_ca(self.folder)
        self.assertNotEqual(made()[1], key)

    def is_trusted(self, authority, certificate, *flags):
        chain = '-CAfile', self.folder / authority, '-untrusted', self.folder / 'console.pem', self.folder / certificate
        command = ['openssl', 'verify', '-no-CApath', '-purpose', 'sslserver', *flags, *chain]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    def test_its_ca_vouches_only_for_the_servers_names(self):
        certificates.make_ca(self.folder)
        others = 'DNS:bank.example', 'DNS:example.org', 'IP:192.0.2.8', 'IP:2001:db8::8'
        for hosts in ['log.example.org'], ['192.0.2.7'], ['localhost', '::1', 'log.example.org', '192.0.2.7']:
            (self.folder / 'server.pem').unlink(missing_ok=True)
            certificates.make_server(self.folder, hosts)
            certificates.discard_console_ca(self.folder)
            certificates.make_console(self.folder)
            self.assertTrue(self.is_trusted('console-ca.pem', 'console.pem'))
            for name in (*others, certificates.alternative_name(hosts[0])):
                signed = certificates._signed(self.folder, 'other', 'x y', f'subjectAltName={name}', days=1, issuer='console-ca')
                (self.folder / 'other.pem').write_text(signed)
                self.assertEqual(self.is_trusted('console-ca.pem', 'other.pem'), name not in others, (hosts, name))

    def test_phones_keep_working_whichever_ca_they_trust_and_whatever_name_the_server_gets(self):
        certificates.make_ca(self.folder)
        certificates.make_server(self.folder, ['log.example.org'])
        for end in 'pem', 'key':  # Up to 0.10, the broker's CA signed it.
            (self.folder / f'console.{end}').write_text((self.folder / f'server.{end}').read_text())
        certificates.make_console(self.folder)
        (self.folder / 'phone.pem').write_text((self.folder / 'console-ca.pem').read_text())
        certificates.make_server(self.folder, ['192.0.2.7'])
        (self.folder / 'console.pem').unlink()
        certificates.make_console(self.folder)
        for authority in 'ca.pem', 'phone.pem':
            self.assertTrue(self.is_trusted(authority, 'console.pem', '-verify_hostname', 'log.example.org'), authority)
        self.assertEqual(certificates.names_beyond_console_ca(self.folder), ['192.0.2.7'])

    def test_one_that_was_issued_while_the_clock_was_ahead_is_replaced(self):
        authority = Authority(self.folder)
        certificates.make_server(self.folder, ['localhost'])
        certificate = certificates.make_console(self.folder)
        authority.request('console', '-addext', 'subjectAltName=DNS:localhost', '-out', 'console.csr')
        dates = '-startdate', '20980101000000Z', '-enddate', '20990101000000Z'
        signing = '-config', 'signing.cnf', '-cert', 'console-ca.pem', '-keyfile', 'console-ca.key'
        chain = certificate.read_text().partition('END CERTIFICATE-----\n')[2]
        authority.openssl('ca', '-batch', '-notext', *signing, *dates, '-in', 'console.csr', '-out', certificate)
        certificate.write_text(certificate.read_text() + chain)
        certificates.make_console(self.folder)
        self.assertTrue(self.is_trusted(authority.file, certificate))

    def test_the_timer_renews_it_although_a_service_is_masked(self):
        ca, handed_out = self.folder / 'ca', self.folder / 'console/console.pem'
        for folder in (ca, handed_out.parent):
            folder.mkdir()
        certificates.make_ca(ca)
        certificates.make_server(ca, ['log.example.org'])
        with (
            mock.patch.multiple(server, CA=ca, ETC=self.folder),
            mock.patch.multiple(console_certificate, ETC=self.folder, CONSOLE_CA=self.folder / 'console-ca.pem'),
            mock.patch.object(main, 'LOCK', self.folder / 'lock'),
            mock.patch.object(machine.Service, 'show', return_value='masked'),
            mock.patch.object(machine, 'replace', lambda path, text, *_, **__: path.write_text(text)),
            mock.patch.multiple(os, geteuid=lambda: 0, umask=mock.DEFAULT),
            mock.patch('sys.argv', ['setup', '--renew-console-certificate']),
        ):
            self.assertEqual(main.main(), 0)
        self.assertEqual(handed_out.read_text(), (ca / 'console.pem').read_text())
