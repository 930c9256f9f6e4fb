"""The server of deploy/compose/server.yml without Docker: its entry point, in namespaces of its own.

Its /etc and /var are in the test's folder, so the machine stays as it is.
Its only network is a bridge in the test's namespace.
"""

import os
import shutil
import subprocess
from pathlib import Path

from procs import Process, wait_until

from tests.support import harness

BOOT = """
folder=$1 programs=$2 source=$3
umask 022
hostname "server${EDGELOG_HOST##*.}"
mkdir "$folder/etc" "$folder/work" "$folder/var"
mount -t overlay -o "lowerdir=/etc,upperdir=$folder/etc,workdir=$folder/work" overlay /etc
mount --bind "$folder/var" /var
mount -t tmpfs -o mode=755 run /run
mkdir /run/programs /run/deploy /run/setup
mount --bind "$programs" /run/programs
mount --bind "$source/deploy" /run/deploy
mount --bind "$source/setup" /run/setup
mount -t tmpfs -o mode=755 bin /usr/local/bin
ln -s /run/programs/edgelog* /usr/local/bin/
ln -s /run/setup/main.py /usr/local/bin/edgelog-setup
groupadd --system edgelog-admin
for name in enrol mosquitto broker gateway console watch connect streams; do useradd --system --user-group edgelog-$name; done
mkdir -p /var/lib/edgelog /etc/edgelog /var/backups/nightly
echo 'folder = "/var/backups/nightly"' >/etc/edgelog/backup.toml
ip link set lo up
ip link add eth0 type veth peer name "server${EDGELOG_HOST##*.}" netns "$folder/net"
ip address add "$EDGELOG_HOST/24" dev eth0
ip link set eth0 up
exec python3 -Bc 'import sys; sys.path.insert(0, "/run/deploy/compose"); import server
server.try_setup = lambda host: True  # The test runs setup itself.
server.main()'
"""
ENVIRONMENT = {'PATH': '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'PYTHONPATH': ''}


def ip(words):
    return subprocess.check_output(['ip', *words.split()], env=ENVIRONMENT, text=True)


def make_network(case):
    if os.geteuid() or not shutil.which('runsvdir') or os.path.exists('/etc/edgelog') or ip('-o link show up').count('\n') != 1:
        case.skipTest('it needs root, the package runit, a network of its own, and a machine without edgelog')
    ip('link add servers up type bridge')
    case.addCleanup(ip, 'link delete servers')


class InstalledServer:
    count = 0

    def __init__(self, case, host=None):
        number = InstalledServer.count = InstalledServer.count + 1
        self.host, folder = host or f'192.0.2.{number}', case.folder / f'server{number}'
        folder.mkdir()
        script = 'touch "$1/net"; mount --bind /proc/self/ns/net "$1/net"; exec unshare --net sh -ec "$BOOT" boot "$@"'
        self.process = Process(
            'server',
            [
                'unshare',
                '--mount',
                '--pid',
                '--uts',
                '--kill-child',
                '--mount-proc',
                'sh',
                '-ec',
                script,
                'sh',
                folder,
                case.bin.resolve(),
                harness.ROOT,
            ],
            folder / 'log',
            {**ENVIRONMENT, 'EDGELOG_HOST': self.host, 'BOOT': BOOT},
        ).start()
        case.addCleanup(self.process.kill)
        wait_until(self.path('/run/edgelog-services/set-up').exists, 'the server has started', 120, [self.process])
        self.link = f'server{self.host.rpartition(".")[2]}'
        ip(f'link set {self.link} master servers up')
        case.addCleanup(self.unplug)

    def unplug(self):
        if self.link:
            ip(f'link delete {self.link}')
        self.link = None

    def replacement(self, case, copied):
        """This machine dies. Returns an empty one with its address. `copied` maps surviving folders to their new places."""
        self.unplug()
        new = InstalledServer(case, self.host)
        for source, target in copied.items():
            shutil.copytree(self.path(source), new.path(target), dirs_exist_ok=True)
        self.process.kill()
        return new

    def path(self, name):
        return Path(f'/proc/{self.process.pid}/root{name}')

    def begin(self, command):
        init = subprocess.check_output(['pgrep', '-P', str(self.process.pid)], text=True).strip()
        return subprocess.Popen(
            ['nsenter', '-t', init, '-m', '-n', '-p', '-u', 'sh', '-ec', command.removeprefix('sudo ')],
            env=ENVIRONMENT,
            text=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )

    def attempt(self, command):
        with self.begin(command) as child:
            return child.communicate(timeout=600)[0], child.returncode

    def run(self, command, code=0):
        printed, ended = self.attempt(command)
        assert ended == code, f'{command}: exit code {ended}\n{printed}'
        return printed
