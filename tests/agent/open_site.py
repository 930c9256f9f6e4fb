"""A new proxy does not open a Mosquitto without users to other machines, and one from 0.9 warns. Runs in a network of its own,
where an address that is not loopback stands for another machine. Exit code 77 where this user may not make one."""

import argparse
import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from procs import Process, find_mosquitto, port_answers, wait_until

from tests.support import harness

ELSEWHERE, WARNING = '192.0.2.1', 'without a user name'
# Root needs no user namespace, and cannot make one in a chroot.
ENTER = [
    'unshare',
    '--net',
    *([] if os.geteuid() == 0 else ['--map-root-user']),
    'sh',
    '-c',
    f'PATH=$PATH:/usr/sbin; ip link set lo up && ip address add {ELSEWHERE}/32 dev lo && exec "$@"',
    'sh',
]


OPEN, WITH_LOGINS = 'allow_anonymous true', 'allow_anonymous false\npassword_file {folder}/passwords'
LOGIN = '-u', 'door', '-P', 'secret'


@contextlib.contextmanager
def site(programs: Path, folder: Path, *, logins: str = OPEN, host: str = '127.0.0.1', keys: str = '') -> Iterator[Process]:
    """Yields the agent, in front of a Mosquitto that listens on `host`."""
    (folder / 'mosquitto.conf').write_text(f'user root\nlistener 1884 {host}\n{logins.format(folder=folder)}\n')
    (folder / 'agent.toml').write_text(
        f'[[input]]\nkind = "mqtt-proxy"\nlisten = "0.0.0.0:1883"\nserver = "127.0.0.1:1884"\n{keys}'
    )
    for name in ('mosquitto.log', 'agent.log'):
        (folder / name).unlink(missing_ok=True)
    server = Process('mosquitto', [find_mosquitto(), '-c', folder / 'mosquitto.conf'], folder / 'mosquitto.log').start()
    flags = '--config', folder / 'agent.toml', '--id', 'site', '--data', folder / 'data', '--uplink-port', 1
    agent = Process('agent', [programs / 'edgelog-agent', *flags], folder / 'agent.log').start()
    try:
        wait_until(lambda: port_answers(1883) and port_answers(1884), 'both listen', 60, [server, agent])
        yield agent
    finally:
        agent.stop()
        server.stop()


def publishes(host: str, *login: str) -> bool:
    command = ['mosquitto_pub', '-h', host, *login, '-q', '1', '-t', 'events/doors/front', '-m', '{}']
    return subprocess.run(command, capture_output=True, check=False, timeout=60).returncode == 0


def check_new_input(programs: Path, folder: Path) -> None:
    for _ in ('its first start', 'does not make it one that has run'):
        with site(programs, folder) as agent:
            assert [publishes('127.0.0.1'), publishes(ELSEWHERE), publishes(ELSEWHERE, *LOGIN)] == [True, False, False], (
                agent.tail()
            )
            wait_until(lambda: 'admits anyone from localhost' in agent.log.read_text(), 'it says why', 60, [agent])
    with site(programs, folder, keys='anonymous = true') as agent:
        assert publishes(ELSEWHERE), agent.tail()
    with site(programs, folder, host='0.0.0.0') as agent:
        assert publishes(ELSEWHERE), agent.tail()
    subprocess.run(['mosquitto_passwd', '-c', '-b', folder / 'passwords', 'door', 'secret'], check=True, timeout=60)
    with site(programs, folder, logins=WITH_LOGINS) as agent:
        assert all(publishes(ELSEWHERE, *LOGIN) for _ in range(3)), agent.tail()
    assert (folder / 'mosquitto.log').read_text().count('not authori') == 1, 'one check serves all devices'


def check_input_of_earlier_version(programs: Path, folder: Path) -> None:
    (folder / 'data/mqtt-sessions.json').write_text('{"mqtt-proxy": {"server": "proxy 0.0.0.0:1883", "filters": []}}')
    with site(programs, folder) as agent:
        for client, warns in (['127.0.0.1'], False), ([ELSEWHERE, '-u', 'door'], False), ([ELSEWHERE], True):
            assert publishes(*client), agent.tail()
            assert (WARNING in agent.log.read_text()) == warns, (client, agent.tail())


def main() -> int:
    parser = harness.parser(__doc__)
    parser.add_argument('--inside', action='store_true', help=argparse.SUPPRESS)
    args = parser.parse_args()
    if not args.inside:
        if not shutil.which('mosquitto_pub') or subprocess.run([*ENTER, 'true'], check=False).returncode != 0:
            print('skipped: needs mosquitto_pub and network namespaces')
            return 77
        os.execvp(ENTER[0], [*ENTER, *sys.orig_argv, '--inside'])
    with tempfile.TemporaryDirectory(prefix='edgelog-open-site-') as folder:
        check_new_input(args.bin.absolute(), Path(folder))
        check_input_of_earlier_version(args.bin.absolute(), Path(folder))
    print('a new proxy lets other machines pass only to a server that has logins or is open to them anyway')
    return 0


if __name__ == '__main__':
    sys.exit(main())
