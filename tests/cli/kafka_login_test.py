"""The command reaches Apache Kafka with TLS and SCRAM, and names a wrong password."""

import subprocess

import pytest
from procs import write_text

from tests.compat import kafka
from tests.support import harness
from tests.support.world import SECONDS


def check(programs, folder):
    from tests.gateway.kafka_logins import PASSWORD, PORTS, Trials, apache_kafka

    def edgelog(*words, password=PASSWORD):
        table = Trials(programs, folder).table('sasl_ssl', 'SCRAM-SHA-512', password)
        config = write_text(folder / 'kafka.toml', '[kafka]\n' + ''.join(f'"{k}" = "{v}"\n' for k, v in table.items()))
        return subprocess.run(
            [
                programs / 'edgelog',
                *words,
                '--brokers',
                f'localhost:{PORTS["SASL_SSL"]}',
                '--timeout',
                '1m',
                '--kafka-config',
                config,
            ],
            input='opened\n',
            text=True,
            capture_output=True,
            timeout=2 * SECONDS,
        )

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


@pytest.mark.full
@pytest.mark.needs('apache_kafka')
def test_tls_and_scram(tmp_path):
    try:
        check(harness.options.bin, tmp_path)
    except kafka.Unavailable as why:
        harness.skip(str(why))
