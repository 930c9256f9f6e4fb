"""Three real brokers meet operators' mistakes and failing disks, and are repaired as docs/install/cluster.md says. kcat writes
and reads. Exit code 0: all held; 1: not; 77: no kcat.

  ./run test tests/broker/mishaps.py
  ./run test tests/broker/mishaps.py hung_disk
"""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from brokers import Brokers
from procs import Process, Trouble, get, metrics, programs, raise_when_stopped, say, wait_until

from tests.support import harness

BASE_PORT, SKIPPED = 22_400, 77


class Cluster(Brokers):
    """With one topic that holds the numbers from 0."""

    written = 0

    def kcat(self, *arguments: str, text: str = '') -> str:
        return subprocess.run(
            ['kcat', '-b', self.bootstrap, '-m', '60', '-t', 'numbers', *arguments],
            input=text,
            capture_output=True,
            text=True,
            timeout=90,
            check=True,
        ).stdout

    def write(self, count: int = 100, digits: int = 1) -> None:
        numbers = range(self.written, self.written + count)
        self.kcat('-P', '-X', 'enable.idempotence=true', text=''.join(f'{number:<{digits}}\n' for number in numbers))
        self.written += count

    def check(self) -> None:
        self.write()
        read = [int(line) for line in self.kcat('-C', '-e', '-q').split()]
        if read != list(range(self.written)):
            raise Trouble(f'read {len(read)} records, expected {self.written} in order')

    def leading(self) -> int:
        def leader() -> int:
            """0 during an election."""
            partitions = json.loads(self.kcat('-L', '-J'))['topics'][0]['partitions']
            return max(0, int(partitions[0]['leader'])) if partitions else 0

        return harness.until(leader, 'the topic has a leader') - 1

    def expect_exit(self, index: int, words: list[str], code: int, says: str) -> None:
        """Runs the program on a broker's directory, without `cluster`."""
        command = [self.processes[0].command[0], *words, '--data', str(self.directory(index)), '--node', str(index + 1)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        if done.returncode != code or says not in done.stdout + done.stderr:
            raise Trouble(f'expected code {code} and "{says}", got {done}')

    def await_complaint(self, index: int, says: str) -> None:
        def complains() -> bool:
            status, text = get(f'{self.admins()[index]}/readyz')
            return status == 503 and says in text

        wait_until(complains, f'/readyz of broker {index + 1} says "{says}"', 60, [self.processes[index]])

    def lose_disks(self, *indexes: int) -> None:
        for index in indexes:
            self.processes[index].kill()
            shutil.rmtree(self.directory(index))


def wrong_settings(cluster: Cluster) -> None:
    cluster.start().write()
    cluster.expect_exit(2, ['recover', 'alone'], 75, 'stop that first')
    cluster.processes[2].stop()
    cluster.expect_exit(2, [], 1, '`cluster` is not set')
    shutil.copytree(cluster.directory(2), cluster.directory(3))
    cluster.expect_exit(3, [], 1, "node 3's, not node 4's")
    cluster.write()
    cluster.processes[2].start()
    cluster.await_ready(2)
    command = [part.replace('broker3', 'broker4') for part in cluster.processes[2].command]
    for port in (BASE_PORT + 2, BASE_PORT + 52, BASE_PORT + 202):
        command = [part.replace(f':{port}', f':{port + 1}') for part in command]
    for start in range(2):  # the second time it has been started more often than the original
        clone = Process('clone', command, cluster.data / f'clone{start}.log').start()
        wait_until(lambda clone=clone: clone.tail().count('already running') >= 2, 'the copy is refused', 60, [clone])
        clone.kill()
    cluster.check()


def unmounted_disks(cluster: Cluster) -> None:
    """All start on empty directories and form a second cluster. Then one after the other gets its disk back."""
    cluster.start().write()
    cluster.stop()
    for index in range(3):
        cluster.directory(index).rename(cluster.data / f'disk{index}')
    cluster.start().kcat('-P', text='-1\n')
    for index, process in enumerate(cluster.processes):
        cluster.lose_disks(index)
        (cluster.data / f'disk{index}').rename(cluster.directory(index))
        process.start()
        if index == 0:
            cluster.await_complaint(index, 'belongs to cluster')
        else:
            cluster.await_ready(index)
    cluster.check()


def cold_scrub(cluster: Cluster) -> None:
    """The thread that serves clients does not wait for the scrub's reads."""

    def read_by_loop() -> int:
        pid = cluster.processes[0].pid
        return int(Path(f'/proc/{pid}/task/{pid}/io').read_text().split('read_bytes:')[1].split()[0])

    cluster.start().write(160, digits=100_000)
    for segment in cluster.directory(0).glob('partitions/*/*.log'):
        with segment.open() as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    before = read_by_loop()
    wait_until(lambda: metrics(cluster.admins()[0]).get('edgelog_cluster_scrubbed_bytes_total', 0) >= 16e6, 'the scrub', 180)
    if (read := read_by_loop() - before) > 6e6:
        raise Trouble(f'the loop read {read} bytes from the disk')


def last_survivor(cluster: Cluster) -> None:
    cluster.start().write()
    survivor = cluster.leading()
    cluster.stop()
    cluster.lose_disks(*{0, 1, 2} - {survivor})
    cluster.expect_exit(survivor, ['recover'], 0, ' 100  any after 20')
    cluster.expect_exit(survivor, ['recover', 'alone'], 0, 'Lost: ')
    cluster.start().check()


def rolling_backup(cluster: Cluster) -> None:
    cluster.start().write()
    for index, process in enumerate(cluster.processes):
        process.stop()
        shutil.copytree(cluster.directory(index), cluster.data / f'backup{index}')
        cluster.write()
        process.start()
        cluster.await_ready(index)
    cluster.written -= 100  # while the last one was copied
    cluster.lose_disks(0, 1, 2)
    for index in range(3):
        (cluster.data / f'backup{index}').rename(cluster.directory(index))
        cluster.expect_exit(index, ['recover', 'together'], 0, 'Lost: ')
    cluster.start().check()


def two_lost_disks(cluster: Cluster) -> None:
    cluster.start().write()
    lost = {0, 1, 2} - {cluster.leading()}
    cluster.lose_disks(*lost)
    for index in lost:
        cluster.processes[index].start()
    for index in lost:
        cluster.await_complaint(index, 'recover together')
    for index in lost:
        cluster.processes[index].stop()
        cluster.expect_exit(index, ['recover', 'together'], 0, 'Lost: ')
        cluster.processes[index].start()
    for index in range(3):
        cluster.await_ready(index)
    cluster.check()


def hung_disk(cluster: Cluster) -> None:
    shim = Path(cluster.processes[0].command[0]).parents[1] / 'tests' / 'libsync_shim.so'
    for index, process in enumerate(cluster.processes):
        process.environment = {
            'LD_PRELOAD': str(shim),
            'EDGELOG_SYNC_HANG': str(cluster.data / f'hang{index}'),
            'ASAN_OPTIONS': harness.ASAN_WITH_PRELOAD,
        }
    cluster.start().write()
    hung = cluster.leading()
    (cluster.data / f'hang{hung}').touch()
    cluster.write()
    cluster.await_complaint(hung, 'The disk hangs')
    cluster.check()
    (cluster.data / f'hang{hung}').unlink()
    cluster.await_ready(hung)


def trickle(source: socket.socket, sink: socket.socket) -> None:
    """At most 160 kB/s."""
    with contextlib.suppress(OSError), sink:
        while data := source.recv(8_000):
            sink.sendall(data)
            time.sleep(len(data) / 160_000)
        sink.shutdown(socket.SHUT_RDWR)


def slow_proxy(server: socket.socket, port: int) -> None:
    while True:
        near = server.accept()[0]
        try:
            far = socket.create_connection(('127.0.0.1', port))
        except OSError:
            near.close()
            continue
        for ends in ((near, far), (far, near)):
            threading.Thread(target=trickle, args=ends, daemon=True).start()


def slow_links(cluster: Cluster) -> None:
    """One record takes five seconds from broker to broker."""
    for index, own in enumerate(cluster.processes):
        port, server = BASE_PORT + 50 + index, socket.create_server(('127.0.0.1', 0))
        threading.Thread(target=slow_proxy, args=(server, port), daemon=True).start()
        for other in set(cluster.processes) - {own}:
            other.command = [part.replace(f':{port}', f':{server.getsockname()[1]}') for part in other.command]
    cluster.start().write(1, digits=800_000)
    cluster.check()


MISHAPS = {
    each.__name__: each
    for each in (
        wrong_settings,
        unmounted_disks,
        cold_scrub,
        last_survivor,
        rolling_backup,
        two_lost_disks,
        hung_disk,
        slow_links,
    )
}


def main() -> int:
    parser = harness.parser(__doc__, builds=True)
    parser.add_argument('names', nargs='*', metavar='MISHAP', help=f'of {", ".join(MISHAPS)}; all, unless named')
    args = parser.parse_args()
    raise_when_stopped()
    if not shutil.which('kcat'):
        say('skipped: no kcat')
        return SKIPPED
    bin_dir, failed = programs(args.bin), False
    for name in args.names or MISHAPS:
        data = Path(tempfile.mkdtemp(prefix='edgelog-mishap-'))
        cluster = Cluster(bin_dir, data, data / 'logs', BASE_PORT)
        try:
            MISHAPS[name](cluster)
        except (Trouble, subprocess.SubprocessError) as error:
            say(f'{name}: {error} {getattr(error, "stderr", "")}\ndata and logs are kept in {data}')
            failed = True
            continue
        finally:
            for process in cluster.processes:
                process.kill()
        shutil.rmtree(data)
        say(f'{name}: held')
    return int(failed)


if __name__ == '__main__':
    sys.exit(main())
