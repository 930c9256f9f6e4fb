#!/usr/bin/env python3
"""librdkafka.py COMMAND...: fetches a newer librdkafka if this Python's is too old, then runs the command. A test in a
network namespace of its own cannot download it."""
import fcntl
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / 'deploy'), str(ROOT / 'tests/compat')]
import kafka  # noqa: E402
import packages  # noqa: E402
from procs import has_librdkafka, say  # noqa: E402

OLDEST = 0x02030000  # older ones can take a request that timed out for a fatal error (confluentinc/librdkafka#4438)


def choose_librdkafka() -> None:
    known = subprocess.run([sys.executable, '-c', 'import confluent_kafka; print(confluent_kafka.libversion()[1])'],
                           capture_output=True, text=True, check=True)
    if int(known.stdout) >= OLDEST:
        return
    try:
        with Path(__file__).open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # tests start side by side
            sys.path.insert(0, str(packages.confluent_kafka()))
    except kafka.Unavailable as why:
        say(f'this librdkafka is so old that it may fail by itself; a newer one cannot be had: {why}')


if __name__ == '__main__':
    if has_librdkafka():
        choose_librdkafka()
    os.execvp(sys.argv[1], sys.argv[1:])
