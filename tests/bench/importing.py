"""Imports a history of 200 sensors in Home Assistant's format, and one of a tenth of its size to show whether memory grows.
The time includes the check of the file and the broker's syncs. The aim is 200,000 rows a second in under 100 MB."""

import json
import os
import pty
import subprocess
import time
from contextlib import suppress
from datetime import UTC, datetime

from procs import say

from tests.support import harness
from tests.support.installation import Installation

SENSORS = 200


def write_history(path, rows):
    times = [datetime.fromtimestamp(1_600_000_000 + 300 * n, UTC).strftime('%Y-%m-%dT%H:%M:%S') for n in range(rows // SENSORS)]
    states = [f'{15 + n * 389 % 1000 / 100:.2f}' for n in range(996)] + ['unavailable']
    with path.open('w') as file:
        file.write('entity_id,state,last_changed\n')
        for sensor in range(SENSORS):
            file.writelines(f'sensor.room_{sensor}_temperature,{states[(n + sensor) % 997]},{at}.{n * n % 991:03}Z\n'
                            for n, at in enumerate(times))  # fmt: skip


def measure(world, file, topic):
    """The peak is read whenever the command draws on its terminal, since a child's rusage begins at its parent's size."""
    ours, its = pty.openpty()
    began, shown, peak_kib = time.monotonic(), b'', 0
    command = [world.bin / 'edgelog', 'import', file, '--site', 'ams', '--topic', topic, '--yes', '--json']
    with subprocess.Popen(command, env=world.environment, stdout=subprocess.PIPE, stderr=its) as run:
        os.close(its)
        with suppress(OSError):  # A terminal ends with EIO.
            while piece := os.read(ours, 4096):
                shown += piece
                with open(f'/proc/{run.pid}/status') as status:
                    peak_kib = max([peak_kib, *(int(line.split()[1]) for line in status if line.startswith('VmHWM'))])
        answer = run.communicate()[0]
    seconds = time.monotonic() - began
    os.close(ours)
    if run.returncode != 0:
        raise SystemExit(shown.decode()[-1000:])
    counts, stored = json.loads(answer), world.rows('topic', 'describe', topic)[0]['events']
    updates = sum(shown.count(word) for word in (b'Checking: ', b'Looking ', b'Importing: '))
    say(f'{counts["rows"]:,} rows, {counts["written"]:,} written, {stored:,} in the topic: {seconds:.1f} s, '
        f'{counts["rows"] / seconds:,.0f} rows/s, {peak_kib * 1024 / 1e6:.0f} MB, {updates} updates of the progress')  # fmt: skip


def main():
    parser = harness.parser(__doc__, './run bench import')
    parser.add_argument('--rows', type=int, default=10_000_000)
    args = parser.parse_args()
    with Installation(args.bin) as world:
        file = world.folder / 'history.csv'
        for topic, rows in (('tenth', args.rows // 10), ('whole', args.rows)):
            write_history(file, rows)
            measure(world, file, topic)
        say('The same file again:')
        measure(world, file, 'whole')


if __name__ == '__main__':
    main()
