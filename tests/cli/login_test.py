#!/usr/bin/env python3
"""The command reaches Apache Kafka with TLS and SCRAM, and names a wrong password."""
import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

from world import SECONDS, kafka, write_text


def check(programs, folder):
    from kafka_logins import PASSWORD, PORTS, Trials, apache_kafka

    def edgelog(*words, password=PASSWORD):
        table = Trials(programs, folder).table('sasl_ssl', 'SCRAM-SHA-512', password)
        config = write_text(folder / 'kafka.toml', '[kafka]\n' + ''.join(f'"{k}" = "{v}"\n' for k, v in table.items()))
        return subprocess.run([programs / 'edgelog', *words, '--brokers', f'localhost:{PORTS["SASL_SSL"]}', '--timeout', '1m',
                               '--kafka-config', config], input='opened\n', text=True, capture_output=True, timeout=2 * SECONDS)

    server = apache_kafka(folder)
    try:
        server.start()
        for words in (['topic', 'create'], ['produce'], ['consume', '--values']):
            done = edgelog(*words, 'doors')
            assert done.returncode == 0, done
        assert done.stdout == 'opened\n', done
        refused = edgelog('status', password='wrong')
        assert refused.returncode == 1 and 'check sasl.username' in refused.stderr, refused
        print(refused.stderr, end='')
    finally:
        server.stop()


if __name__ == '__main__':
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--bin', type=Path, required=True)
    try:
        with tempfile.TemporaryDirectory(prefix='edgelog-cli.') as work:
            check(parser.parse_args().bin, Path(work))
    except kafka.Unavailable as why:
        print(f'SKIPPED: {why}')
        sys.exit(77)
