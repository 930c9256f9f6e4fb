"""Fetches what tests need from package registries into .cache, since a test in a network of its own cannot.

    ./run python -m tests.support.downloads [NAME...] [-- COMMAND...]

Without a name it fetches everything. What cannot be had is reported, and the tests that need it skip."""

import fcntl
import functools
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.compat import kafka, packages
from tests.connect import kafka_connect
from tests.e2e.readers_test import CLIENTS
from tests.support import buckets, harness, hub_packages, lake_readers, released_tree


def flink():
    packages.run('Flink', sys.executable, str(harness.ROOT / 'examples/flink/run.py'), '--fetch')


def last_release():
    """What its tests need, in the versions that it names."""
    with tempfile.TemporaryDirectory() as tree:
        if released_tree.unpack(Path(tree)):
            command = [sys.executable, '-m', 'tests.support.downloads', 'clients', 'garage', 'lake_readers', 'ntfy']
            subprocess.run(command, cwd=tree, env=released_tree.environment(Path(tree)), check=True)


def by_name(*functions):
    return {get.__name__: [get] for get in functions}


FROM_CONDA = {
    'seaweedfs': 'weed',
    'garage': 'garage',
    'minio': 'minio',
    'ntfy': 'ntfy',
    'mongodb': 'mongod',
    'mysql': 'mysqld',
    'oauth2_proxy': 'oauth2-proxy',
}
FROM_MAVEN = {
    'apache_kafka': [kafka.jars],
    'kafka_connect': [kafka_connect.jars],
    **by_name(
        flink,
        kafka_connect.mongodb_connector,
        lake_readers.spark_jars,
        packages.artemis,
        packages.kafka_streams,
        packages.mirror_maker,
    ),
}
DOWNLOADS = {
    **{name: [functools.partial(buckets.install, program)] for name, program in FROM_CONDA.items()},
    **FROM_MAVEN,
    'lake_readers': [lake_readers.python_packages],
    'all_hubs': [hub_packages.all_hubs],
    **by_name(last_release, packages.frameworks, packages.schemathesis, packages.openapi_python_client),
    'clients': list(CLIENTS.values()),
    **by_name(
        packages.axe_core,
        packages.bacnet_stacks,
        packages.confluent_kafka,
        packages.franz_go,
        packages.kafka_go,
        packages.kafkajs,
        packages.modbus_tools,
        packages.oidc_provider,
        packages.old_kafka_python,
        packages.paho_mqtt,
        packages.pymongo,
        packages.telegraf_consumer,
        packages.testcontainers,
        packages.zigbee_converters,
    ),
}


def fetch(name):
    packages.CACHE.mkdir(parents=True, exist_ok=True)
    # Suites start side by side, and two Mavens must not write to their common repository at once.
    with open(packages.CACHE / f'fetching-{"maven" if name in FROM_MAVEN else name}.lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for get in DOWNLOADS[name]:
            try:
                get()
            except (kafka.Unavailable, buckets.Unavailable, subprocess.TimeoutExpired) as why:
                print(why, file=sys.stderr, flush=True)


def main():
    words = sys.argv[1:]
    end = words.index('--') if '--' in words else len(words)
    if unknown := set(words[:end]) - set(DOWNLOADS):
        sys.exit(f'unknown download {", ".join(unknown)}; expected one of {", ".join(DOWNLOADS)}')
    for name in words[:end] or DOWNLOADS:
        fetch(name)
    if command := words[end + 1 :]:
        os.execvp(command[0], command)


if __name__ == '__main__':
    main()
