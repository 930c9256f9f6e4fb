"""Fetches what tests need from package registries into .cache, since a test in a network of its own cannot.

    python3 -m tests.support.downloads [NAME...] [-- COMMAND...]

Without a name it fetches everything. What cannot be had is reported, and the tests that need it skip."""
import fcntl
import functools
import os
import subprocess
import sys

from tests.compat import kafka, packages
from tests.e2e.readers_test import CLIENTS
from tests.support import buckets, lake_readers

DOWNLOADS = {
    'buckets': [functools.partial(buckets.install, name) for name in buckets.PACKAGES],
    'lake_readers': [lake_readers.python_packages],
    'clients': list(CLIENTS.values()),
    'apache_kafka': [kafka.jars],
    **{get.__name__: [get] for get in (
        lake_readers.spark_jars, packages.kafkajs, packages.franz_go, packages.kafka_go, packages.confluent_kafka,
        packages.old_kafka_python, packages.kafka_streams, packages.artemis, packages.bacnet_stacks,
        packages.zigbee_converters, packages.modbus_tools, packages.mirror_maker, packages.telegraf_consumer,
        packages.testcontainers, packages.paho_mqtt)},
}


def fetch(name):
    packages.CACHE.mkdir(parents=True, exist_ok=True)
    with open(packages.CACHE / f'{name}.lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Suites start side by side.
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
    if command := words[end + 1:]:
        os.execvp(command[0], command)


if __name__ == '__main__':
    main()
