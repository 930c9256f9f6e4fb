"""A cluster of the last release is upgraded one broker at a time, under librdkafka's idempotent producer and a consumer
group. While versions are mixed, an old and a new broker are each killed, and each replaced by an empty one. Every acknowledged
record must be read once and in order. Exit code 0: all held; 1: not; 77: no librdkafka, or the release is not in git.

  ./run test tests/broker/upgrading.py               builds the release once, into build/released
  ./run test tests/broker/upgrading.py --old DIR     takes its programs from DIR
"""

from __future__ import annotations

import fcntl
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from brokers import Brokers
from procs import Process, Trouble, has_librdkafka, programs, raise_when_stopped, say

from tests.broker.cluster import SKIPPED, Reader, Writer, await_replicas, different_replicas, make_topic
from tests.broker.moving import finish, step
from tests.support import harness, released_tree
from tests.support.released_tree import RELEASE

ROOT = harness.ROOT

BASE_PORT, RATE = 22_800, 500
STOP_SECONDS = 90  # systemd's default


def build_release(*names: str) -> Path | None:
    """Returns the folder of these programs as the last release builds them, or None if git lacks its commit."""
    tree = ROOT / 'build' / 'released' / RELEASE
    bin_dir = tree / 'build' / 'release' / 'bin'
    tree.mkdir(parents=True, exist_ok=True)
    with tree.with_suffix('.lock').open('a') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Several tests need the same release, and they may run side by side.
        if not all((bin_dir / name).exists() for name in names):
            if not released_tree.unpack(tree):
                return None
            # Nobody can change that code any more for a newer compiler, or for its warnings, which CI=true makes errors.
            as_released = {'CI': '', 'CC': '/usr/bin/gcc', 'CXX': '/usr/bin/g++'}
            subprocess.run([tree / 'run', 'build', 'release', *names], cwd=tree, env=os.environ | as_released, check=True)
    return bin_dir


def stop_for_upgrade(process: Process, new: Path) -> None:
    """Stops the process as a package's upgrade does. Its next start runs the program of the same name in `new`."""
    if code := process.stop(STOP_SECONDS):
        raise Trouble(f'{process.name} ended with code {code}:\n{process.tail()}')
    process.command[0] = str(new / Path(process.command[0]).name)


def bring_back(brokers: Brokers, index: int, writer: Writer) -> None:
    writer.await_writes()
    brokers.processes[index].start()
    brokers.await_ready(index)
    writer.await_writes()


def disturb_mixed(brokers: Brokers, writer: Writer, replace: bool) -> None:
    for index in (0, 2):
        step(writer, f'{"replace" if replace else "kill"} broker {index + 1}')
        brokers.processes[index].kill()
        if replace:
            shutil.rmtree(brokers.directory(index))
        bring_back(brokers, index, writer)


def upgrade(brokers: Brokers, new: Path) -> dict[str, object]:
    make_topic(brokers.bootstrap)
    writer, reader = Writer(brokers.bootstrap, RATE), Reader(brokers.bootstrap)
    writer.start()
    reader.start()
    writer.await_writes()
    for index, process in enumerate(brokers.processes):
        step(writer, f'upgrade broker {index + 1}')
        stop_for_upgrade(process, new)
        bring_back(brokers, index, writer)
        if index < 2:
            disturb_mixed(brokers, writer, replace=index == 1)
    result = finish(writer, reader)
    await_replicas(brokers)
    return result


def main() -> int:
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('--old', type=Path, help=f'directory of the programs of {RELEASE}')
    args = parser.parse_args()
    raise_when_stopped()
    old = (args.old or build_release('edgelog-broker')) if has_librdkafka() else None
    if old is None:
        say(f'skipped: needs python3-confluent-kafka, and commit {RELEASE} in git or --old')
        return SKIPPED
    new, data = programs(args.bin), Path(tempfile.mkdtemp(prefix='edgelog-upgrading-'))
    try:
        with Brokers(old, data, data / 'logs', BASE_PORT) as brokers:
            result = upgrade(brokers, new)
        result['different_replicas'] = different_replicas(brokers)
        print(json.dumps(result), flush=True)
        if any(result[name] for name in ('lost', 'duplicated', 'disordered', 'conflicts', 'errors', 'different_replicas')):
            raise Trouble('the records are not as they were written')
    except Trouble as error:
        say(f'upgrading: {error}\ndata and logs are kept in {data}')
        return 1
    shutil.rmtree(data)
    return 0


if __name__ == '__main__':
    sys.exit(main())
