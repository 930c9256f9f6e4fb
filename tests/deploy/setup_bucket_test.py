#!/usr/bin/env python3
"""`edgelog setup --bucket` against a real S3 server. Its files are in a temporary folder, and systemd is a stand-in."""
import argparse
import contextlib
import io
import os
import subprocess
import sys
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import buckets
import harness

sys.path.insert(0, str(harness.ROOT / 'deploy/setup'))
# isort: split
import bucket
import machine


class SetupBucket(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.store = self.enterContext(buckets.Garage(self.folder))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        self.enterContext(mock.patch.multiple(
            bucket, ETC=self.folder, BROKER=self.folder / 'broker.toml', GATEWAY=self.folder / 'gateway.toml',
            FILES={key: self.folder / key for key in bucket.FILES}, Service=mock.MagicMock(), pwd=mock.MagicMock()))
        self.enterContext(mock.patch.object(machine, 'replace', lambda path, text, *_, **__: path.write_text(text)))
        run = subprocess.run

        def run_as_this_user(command, **options):
            return run([self.bin / command[0], *command[1:]], **{**options, 'user': None, 'group': None, 'extra_groups': None})
        self.enterContext(mock.patch.object(bucket, 'subprocess', mock.Mock(run=run_as_this_user)))
        bucket.BROKER.write_text(f'data = "{self.folder}/data"\n[group]\npartitions = 2\n')
        bucket.GATEWAY.write_text('brokers = ["127.0.0.1:1"]\n')

    def configure(self, secret=buckets.SECRET_KEY, url='s3://edgelog/log'):
        keys = self.folder / 'keys.txt'
        keys.write_text(f'aws_access_key_id={buckets.ACCESS_KEY}\r\naws_secret_access_key={secret}\r\n', encoding='utf-16')
        parser = argparse.ArgumentParser()
        bucket.add_arguments(parser)
        bucket.configure_broker(bucket.wanted(parser.parse_args([
            '--bucket', url, '--bucket-endpoint', self.store.endpoint, '--bucket-region', self.store.region,
            '--bucket-credentials', os.fspath(keys)])))
        bucket.configure_gateway()

    def test_only_a_bucket_that_works_is_configured_and_it_stays(self):
        with self.assertRaisesRegex(machine.Trouble, 'create the bucket'):
            self.configure(url='s3://absent')
        self.assertNotIn('remote', bucket.BROKER.read_text())
        self.configure()
        self.configure()
        with self.assertRaisesRegex(machine.Trouble, 'check the keys'):
            self.configure(secret='wrong')
        with self.assertRaisesRegex(machine.Trouble, 'already has another'):
            self.configure(url='s3://edgelog/other')
        checked = self.call('edgelog-broker', '--config', bucket.BROKER, '--check-config')
        self.assertEqual(checked.returncode, 0, checked.stderr)
        self.assertIn('s3://edgelog/log stores', checked.stdout)
        self.assertIn('tiered = true', self.call('edgelog-gateway', '--config', bucket.GATEWAY, '--print-config').stdout)
        self.assertIn(buckets.SECRET_KEY, bucket.present()['credentials_file'])


if __name__ == '__main__':
    sys.exit(harness.main())
