"""Logins and certificates that have gone wrong in other brokers, on cloud-broker. SCRAM is computed here, from RFC 5802."""

import base64
import hashlib
import hmac
import os
import ssl
import tempfile
import unittest
from pathlib import Path

from procs import get

from tests.compat.raw import Closed, Connection
from tests.compat.secured import OFFSETS, SecuredBroker, password_of, wait_until
from tests.support import harness

LOGIN_FAILED = 58


class Cases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix='edgelog-login-cases-')))
        cls.log = SecuredBroker(harness.options.bin, folder, 27_700, 1)
        cls.mount('broker')
        for name in ('pem', 'key'):
            (folder / f'tls.{name}').symlink_to(f'..data/broker.{name}')
        command = cls.log.cluster.processes[0].command
        command[command.index(str(cls.log.certificate))] = str(folder / 'tls.pem')
        command[command.index(str(cls.log.key))] = str(folder / 'tls.key')
        cls.enterClassContext(cls.log)
        cls.log.add_user('app', 'reader', '--topics', '*')

    @classmethod
    def mount(cls, name, **validity):
        """As Kubernetes updates a secret: it swaps a link to a folder. The files keep their names and times."""
        folder = cls.log.folder / f'..{name}'
        folder.mkdir()
        for file in cls.log.authority.issue(name, **validity):
            (folder / f'broker{file.suffix}').write_text(file.read_text())
            os.utime(folder / f'broker{file.suffix}', (1, 1))
        (cls.log.folder / '..next').symlink_to(folder.name)
        (cls.log.folder / '..next').rename(cls.log.folder / '..data')
        return (folder / 'broker.pem').read_text()

    def begin(self, first):
        client = self.enterContext(Connection(self.log.port + OFFSETS['sasl_plaintext']))
        client.call('SaslHandshake', 1, mechanism='SCRAM-SHA-256')
        return client, client.call('SaslAuthenticate', 2, bytes=first)

    def scram(self, user, header='n,,', extension='', bend=lambda nonce: nonce):
        """The connection and the last error code."""
        first = f'n={user.replace("=", "=3D").replace(",", "=2C")},r=abcdef{extension}'
        client, answer = self.begin(header + first)
        if answer['error']:
            return client, answer['error']
        challenge = answer['bytes'].decode()
        nonce, salt, iterations = (part[2:] for part in challenge.split(','))
        salted = hashlib.pbkdf2_hmac('sha256', password_of(user).encode(), base64.b64decode(salt), int(iterations))
        final = f'c={base64.b64encode(header.encode()).decode()},r={bend(nonce)}'
        transcript, key = f'{first},{challenge},{final}'.encode(), hmac.digest(salted, b'Client Key', 'sha256')
        proof = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.sha256(key).digest(), transcript, 'sha256'), strict=True))
        answer = client.call('SaslAuthenticate', 2, bytes=f'{final},p={base64.b64encode(proof).decode()}')
        signature = hmac.digest(hmac.digest(salted, b'Server Key', 'sha256'), transcript, 'sha256')
        if not answer['error']:
            self.assertEqual(answer['bytes'], b'v=' + base64.b64encode(signature))
        return client, answer['error']

    def test_names_beyond_ascii_and_with_separators(self):  # Redpanda 9567, kafka-python-ng 196
        for user in ('Böqüárd', 'a=b,c=2C'):
            self.log.add_user(user, 'reader', '--topics', '*')
            self.assertEqual(self.scram(user)[1], 0)
            self.log.edgelog('topic', 'list', user=user)

    def test_a_malformed_message_is_answered(self):  # Redpanda 11349
        for first in ('n,,n=,r=abc', 'n,,m=x,n=app,r=abc', 'p=tls-unique,,n=app,r=abc', 'n,,n=a=b,r=abc', ''):
            self.assertEqual(self.begin(first)[1]['error'], LOGIN_FAILED, first)

    def test_an_unknown_extension_is_ignored(self):  # Redpanda 28147
        self.assertEqual(self.scram('app', extension=',tokenauth=false')[1], 0)

    def test_the_final_nonce_is_checked(self):  # Kafka's CVE-2024-56128
        self.assertEqual(self.scram('app', bend=lambda nonce: nonce[:-1])[1], LOGIN_FAILED)
        self.assertEqual(self.scram('app', bend=lambda nonce: f'x{nonce}')[1], LOGIN_FAILED)

    def test_nobody_acts_for_another(self):
        self.assertEqual(self.scram('app', header='n,a=app,')[1], 0)
        self.assertEqual(self.scram('app', header='n,a=admin,')[1], LOGIN_FAILED)

    def test_a_user_looks_like_an_unknown_name(self):
        """Only the form can be the same: each password gets a new salt, by which the console ends old sessions."""

        def shown():
            salt, iterations = self.begin('n,,n=newcomer,r=abc')[1]['bytes'].split(b',')[1:]
            self.assertRegex(base64.b64decode(salt[2:]), rb'\A[0-9a-z]{26}\Z')
            self.assertEqual(iterations, b'i=4096')
            return salt

        self.assertEqual(shown(), shown())
        self.log.add_user('newcomer', 'reader', '--topics', '*')
        first = shown()
        self.log.add_user('newcomer', 'reader', '--topics', '*')
        self.assertEqual(shown(), first)
        self.log.edgelog('user', 'remove', 'newcomer', '--yes')
        self.log.add_user('newcomer', 'reader', '--topics', '*')
        self.assertNotEqual(shown(), first)

    def test_only_another_password_closes_connections(self):
        self.log.add_user('clerk', 'reader', '--topics', '*')
        client, _ = self.scram('clerk')
        self.log.add_user('clerk', 'reader', '--topics', '*')
        client.call('Metadata', 9)
        self.log.edgelog('user', 'password', 'clerk')
        with self.assertRaises((Closed, ConnectionError)):
            client.call('Metadata', 9)

    def test_a_denial_names_user_and_right(self):  # Redpanda 16851
        self.log.edgelog('topic', 'create', 'ledger', user='app', code=1)
        self.assertRegex(self.log.cluster.processes[0].log.read_text(), r'"User:app" from 127.0.0.1 .*Create on topic "ledger"')

    def test_a_swapped_secret_is_loaded_and_an_expired_one_reported(self):  # Redpanda 9976, and 129 of its Helm charts
        address, readyz = ('localhost', self.log.port + OFFSETS['sasl_ssl']), self.log.cluster.admins()[0] + '/readyz'
        self.mount('expired', until='20210101000000Z')
        wait_until(lambda: 'expired' in get(readyz)[1], '/readyz names the expired certificate', 60)
        renewed = self.mount('renewed')
        wait_until(lambda: ssl.get_server_certificate(address) == renewed and get(readyz)[0] == 200, 'it serves the new one', 60)
