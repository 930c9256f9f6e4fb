"""Installs an archive in a root that holds only BusyBox; those for ARM run under QEMU. Exit code 77 without root.

The agent enrols by host name, and delivers the recorded house although it is killed. Without the recording, a generated
house is played. The archive must also bring its own time zones, character sets and Argon2."""

import contextlib
import os
import platform
import re
import shutil
import struct
import subprocess
import sys
import tarfile
import tempfile
from datetime import UTC, datetime
from pathlib import Path

import machines
from procs import Process, metrics, port_answers, ready, wait_until, write_text

from tests.debian.packages import SERVER, archive_commands, packaged
from tests.enrol.enrolled_server import EnrolledServer
from tests.lake.house import TOPICS, generated_house
from tests.portable import router
from tests.support import harness

BROKERS, ADMIN = '127.0.0.1:9092', 'http://127.0.0.1:9590'
SECONDS = 300  # for anything to happen under an emulator on a busy machine
DATA, CONFIG, SERVICE = '/srv/edgelog-agent', '/etc/edgelog/agent.toml', '/etc/init.d/edgelog-agent'
ARGON2_USER = 'argon:$argon2id$v=19$m=65536,t=2,p=1$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5c8y7cJHAph8ArZWb2GRPPc'  # "password"
AUGUST_2040 = 2_227_392_000
STOPPED_CLOCK = f"""#include <time.h>
int clock_gettime(clockid_t id, struct timespec *at) {{ *at = (struct timespec){{{AUGUST_2040}}}; return 0; }}
"""
ON_LOAD = '#include <unistd.h>\n__attribute__((constructor)) static void loaded(void) {{ {}; }}\n'
# On ARMv7, glibc has these for old programs, and others with "64" in their names for those that work past 2038 and 2 GiB.
NARROW_CALLS = {
    'time',
    'clock_gettime',
    'gettimeofday',
    'gmtime',
    'gmtime_r',
    'localtime',
    'localtime_r',
    'mktime',
    'timegm',
    'pthread_cond_timedwait',
    'sem_timedwait',
    'stat',
    'fstat',
    'lstat',
    'stat64',
    'fstat64',
    'lstat64',
    'statvfs',
    'fstatvfs',
    'lseek',
    'pread',
    'pwrite',
    'ftruncate',
    'posix_fallocate',
}


def start_server(programs, folder, stack):
    broker = Process(
        'broker',
        [programs / 'edgelog-broker', '--data', folder / 'broker', '--listen', BROKERS, '--admin', '127.0.0.1:9292'],
        folder / 'broker.log',
    ).start()
    stack.callback(broker.kill)
    wait_until(lambda: ready('http://127.0.0.1:9292'), 'the broker is ready', SECONDS, [broker])
    server = EnrolledServer(programs, folder / 'server', 8440, BROKERS)
    stack.callback(server.stop)
    return server.set_up('init', SERVER).start()


def await_ready(site):
    harness.until(lambda: ready(ADMIN) and port_answers(1883), site.log, SECONDS)


def add_older_glibc(site, processor):
    """The machine has a module for name look-ups, which needs a libpthread. The machine's one ends any other glibc."""
    module = ON_LOAD.format('write(2, "the module is loaded\\n", 21)')
    (site.root / 'lib/libnss_old.so.2').write_bytes(
        router.compile_library(processor, module, '-Wl,--no-as-needed', '-l:libpthread.so.0')
    )
    (site.root / 'lib/libpthread.so.0').write_bytes(router.compile_library(processor, ON_LOAD.format('_exit(127)')))
    site.write('/etc/nsswitch.conf', 'hosts: files old resolve [!UNAVAIL=return] dns\n')


def check_refusals(site, install):
    site.type('mkdir /tmp/upper /tmp/work /mnt; mount -t overlay -o lowerdir=/etc,upperdir=/tmp/upper,workdir=/tmp/work x /mnt')
    site.type('mkdir -p /home/owner; chmod 700 /home/owner')
    for data, reason in {
        '/var/lib/edgelog': 'is in memory',
        '/mnt/edgelog': 'is in memory',
        '/etc': 'has other files',
        '/opt/edgelog-agent/data': 'would be deleted',
        '/home/owner/a/b': 'cannot enter /home/owner,',
    }.items():
        assert reason in site.type(f'{install} --data {data}', code=2)
    site.type('echo >edgelog-agent/share/zoneinfo/UTC')
    assert 'share/zoneinfo/UTC: FAILED' in site.type(install, code=2)
    site.type('[ ! -e /opt ]; [ ! -e /etc/edgelog ]')


def install_and_enrol(site, server):
    """Types the commands of the manual. Returns the devices' password."""
    unpack, install, enrol = (command.removeprefix('sudo ') for command in archive_commands())
    site.type(unpack)
    check_refusals(site, install)
    site.type(f'touch edgelog-agent/lib/libolder.so.1; {unpack}')
    assert DATA in site.type(install)
    with tarfile.open(*site.root.glob('root/*.tar.gz')) as archive:
        packed = {entry.name: entry.mode for entry in archive}
    opt = site.root / 'opt'
    assert {str(path.relative_to(opt)): path.stat().st_mode & 0o7777 for path in opt.rglob('*')} == packed
    told = site.type(enrol.replace('EL1-...', server.run('invite', 'house-1', '--site', 'nordwijk', '--code-only')))
    assert f'Connected to {SERVER}:' in told and 'Started the service' in told and 'the module is loaded' in told, told
    await_ready(site)
    site.type(f'{SERVICE} enabled')
    assert site.type('grep ^Uid /proc/$(cat /tmp/procd/pid)/status').split()[1:] == ['998'] * 4
    assert 'ld.so' not in site.log(), site.log()
    return re.search(r'password +(\w+)', told)[1]


def trusted_time(year, hour):
    """The headers of an event at that hour of UTC on the first of July."""
    return f'"edgelog.time":"{datetime(year, 7, 1, hour, tzinfo=UTC).timestamp():.0f}000","edgelog.clock":"ok"'


def check_zones_and_charsets(site):
    mapping = (
        'mapping = 1\nname = "t"\n[time]\nfields = ["at"]\nformat = "iso8601"\nzone = "{}"\n'
        '[[topic]]\npattern = "{{device}}"\n[[topic.event]]\nstream = "s"\n'
    )
    site.type('cp /opt/edgelog-agent/share/zoneinfo/Asia/Tokyo /etc/localtime')
    for zone, charset, word, hour in (
        ('Europe/Amsterdam', 'windows-1252', '5 €', 10),
        ('localtime', 'shift_jis', '玄関', 3),
        ('Asia/Shanghai', 'gb18030', '前门', 4),
        ('Asia/Seoul', 'euc-kr', '현관', 3),
    ):
        write_text(site.root / 'root/t.toml', mapping.format(zone))
        printed = site.type(
            f'edgelog-agent try --mapping ./t.toml --charset {charset}',
            f'a {{"at":"2024-07-01T12:00:00","text":"{word}"}}\n'.encode(charset),
        )
        assert word in printed and trusted_time(2024, hour) in printed, printed


def check_past_2038(site):
    """No file of the archive uses a call with 32 bits, and the agent trusts a device's time in 2040 when that has come."""
    home = site.root / 'opt/edgelog-agent'
    for path in [home / 'libexec/edgelog-agent', *home.glob('lib/*.so*')]:
        symbols = subprocess.run(['readelf', '--dyn-syms', '--wide', path], capture_output=True, text=True, check=True).stdout
        narrow = NARROW_CALLS.intersection(re.findall(r' UND (\w+)', symbols))
        assert not narrow, f'{path.name} calls {narrow}'
    (site.root / 'root/clock.so').write_bytes(router.compile_library('armhf', STOPPED_CLOCK))
    printed = site.type(
        'echo /root/clock.so >/etc/ld.so.preload; touch -t 204007010000 t.toml; '
        'edgelog-agent try --mapping ./t.toml; rm /etc/ld.so.preload',
        b'a {"at":"2040-07-01T12:00:00"}\n',
    )
    assert trusted_time(2040, 3) in printed, printed


def grow_past_4_gib(database):
    """Adds pages that nothing uses and that take no room, so that SQLite puts all new ones behind them."""
    with database.open('r+b') as file:
        (page_bytes,) = struct.unpack('!H', file.read(18)[16:])
        pages = (4 << 30) // page_bytes + 1
        file.seek(28)
        file.write(struct.pack('!I', pages))
        file.truncate(pages * page_bytes)
    return pages * page_bytes


def deliver_house(site, server, args, folder, password):
    files = sorted((harness.SHARED_DATA / 'nordwijk').glob('smartthings.*.tsv.gz'))
    files = files or generated_house(folder / 'house.tsv.gz', 20_000)
    site.type(f'{SERVICE} stop')
    config = site.root / CONFIG[1:]
    (config.parent / 'rows.toml').write_text((harness.ROOT / 'firmware-sim/mappings/nordwijk.toml').read_text())
    (config.parent / 'rows.toml').chmod(0o644)
    config.write_text('log_bytes_max = "8GiB"\n' + config.read_text().replace('mapping = "json"', 'mapping = "rows.toml"'))
    database = site.root / DATA[1:] / 'agent.db'
    grown = grow_past_4_gib(database)
    server.gateway.stop()
    site.type(f'{SERVICE} start')
    devices = Process(
        'devices',
        [
            args.bin / 'edgelog-firmware-sim',
            '--config',
            harness.ROOT / 'firmware-sim/profiles/nordwijk.toml',
            '--mqtt',
            '127.0.0.1:1883',
            '--admin',
            '127.0.0.1:0',
            '--user',
            'devices',
            '--password-file',
            write_text(folder / 'password', password),
            '--rate',
            5000,
            *(['--rows', args.rows] if args.rows else []),
            *(word for file in files for word in ('--input', file)),
        ],
        folder / 'devices.log',
    ).start()
    harness.until(lambda: database.stat().st_size > grown or devices.child.poll() is not None, devices.tail, SECONDS)
    site.type('kill -9 $(cat /tmp/procd/pid)')
    if database.stat().st_size == grown:  # A few rows fit into the WAL, which a clean stop moves into the file.
        site.type(f'{SERVICE} restart')
        harness.until(lambda: port_answers(1883), site.log, SECONDS)
        site.type(f'{SERVICE} restart')
    assert database.stat().st_size > grown, f'no event waits beyond 4 GiB\n{devices.tail()}'
    server.gateway.start()
    assert devices.child.wait(10 * SECONDS) == 0, devices.tail()
    return files


def verify(site, files, rows):
    def waiting():
        return [value for name, value in metrics(ADMIN).items() if name.startswith('edgelog_agent_backlog_events')]

    harness.until(lambda: set(waiting()) == {0}, lambda: f'{waiting()} events wait\n{site.log()}', 10 * SECONDS)
    subprocess.run(
        [
            sys.executable,
            '-m',
            'tests.e2e.verify',
            '--kafka',
            BROKERS,
            '--topics',
            ','.join(TOPICS),
            '--site',
            'nordwijk',
            '--limit',
            str(rows),
            '--house',
            *files,
        ],
        check=True,
    )


def check_upgrade(site):
    """The name server is not yet known at the restart, as when a router boots."""
    before = site.type(f"echo '{ARGON2_USER}' >>{DATA}/mqtt.users; cat {CONFIG} /etc/passwd")
    site.write('/etc/resolv.conf', 'nameserver 127.0.0.2\n')
    assert 'Restarted the service' in site.type('edgelog-agent/install')
    harness.until(lambda: 'resolve' in site.log(), site.log, SECONDS)
    site.write('/etc/resolv.conf', 'nameserver 127.0.0.1\n')
    await_ready(site)
    assert site.type(f'cat {CONFIG} /etc/passwd') == before
    for password, accepted in (('password', True), ('wrong', False)):
        done = subprocess.run(
            ['mosquitto_pub', '-h', '127.0.0.1', '-u', 'argon', '-P', password, '-t', 'a', '-n'],
            capture_output=True,
            timeout=SECONDS,
            check=False,
        )
        assert (done.returncode == 0) == accepted, f'{done}\n{site.log()}'


def check_firmware_upgrade(site):
    """It keeps the listed files, and the data is on a disk."""
    listed = '/lib/upgrade/keep.d/edgelog-agent'
    assert site.type(f'cat {listed}').split() == ['/etc/edgelog/', f'{DATA}/mqtt.users', f'{DATA}/enrolment/', listed]
    site.type(f'{SERVICE} stop; rm -r /opt /usr/bin/edgelog-agent {SERVICE} /etc/rc.d')
    assert 'Started the service' in site.type('edgelog-agent/install')
    site.type(f'{SERVICE} enabled')
    await_ready(site)


def check_removal(site):
    site.type(f'{SERVICE} stop; mkdir -m 777 /var/data; sed -i "s|^data = .*|data = \'/var/data\'|" {CONFIG}; {SERVICE} start')
    harness.until(lambda: '/var/data is in memory' in site.log(), site.log, SECONDS)
    site.type(f'sed -i s,/var/data,/opt/edgelog-agent/data, {CONFIG}')
    assert 'would be deleted' in site.type('/opt/edgelog-agent/install --remove', code=2)
    site.type(f'sed -i s,/opt/edgelog-agent/data,/var/data, {CONFIG}')
    site.type('/opt/edgelog-agent/install --remove')
    assert site.type('ls /opt/ /etc/init.d/ /etc/rc.d/ /usr/bin/ /var/data/ | grep -v -e : -e "^$"', code=1) == ''
    site.type(f'ls {CONFIG} {DATA}/agent.db')


def check_old_systemd_and_small_disk(site):
    """Functions imitate both, since this shell prefers its own applets to any script."""
    site.type(f'mkdir -p /run/systemd/system; sed -i -e s,/var/data,{DATA}, -e /^log_bytes_max/d {CONFIG}')
    unit = '/usr/local/lib/systemd/system/edgelog-agent.service'
    site.write(unit, '')
    for version, filters in (239, True), (237, False):
        told = site.type(
            'sh -c "$(cat)" edgelog-agent/install',
            f'''
            df() {{ echo Filesystem; echo overlay 51200 10240 40960 20% /; }}
            systemctl() {{ case "$*" in --version) echo systemd {version} ;; *is-*) false ;; esac; }}
            . "$0"'''.encode(),
        )
        assert 'stays so' in told and 'Only 40 MiB are free' in told, told
        assert ('SystemCallFilter=' in site.type(f'cat {unit}')) == filters


def try_archive(archive, args):
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='edgelog-test.', dir='/var/tmp')))  # on a disk
        folder.chmod(0o755)
        stack.enter_context(router.name_server(SERVER))
        server = start_server(args.bin, folder, stack)
        site = stack.enter_context(router.Router(folder, args.processor))
        shutil.copy(archive, site.root / 'root')
        add_older_glibc(site, args.processor)
        password = install_and_enrol(site, server)
        check_zones_and_charsets(site)
        if args.processor == 'armhf':
            check_past_2038(site)
        verify(site, deliver_house(site, server, args, folder, password), args.rows)
        check_upgrade(site)
        check_firmware_upgrade(site)
        check_removal(site)
        check_old_systemd_and_small_disk(site)


def main():
    parser = harness.parser(__doc__)
    parser.add_argument('processor', choices=('amd64', *router.EMULATORS))
    parser.add_argument('--archives', type=Path, help='their folder (default: builds the archive)')
    parser.add_argument('--rows', type=int, default=0, help='play only that many rows of the house')
    args = parser.parse_args()
    if os.geteuid() != 0 or platform.machine() != 'x86_64' or not machines.possible() or not router.can_emulate():
        harness.skip('needs root, and Linux 6.7 or later on x86-64')
    folder = (args.archives or packaged('--portable', '--arch', args.processor)).absolute()
    if not machines.entered():
        sys.orig_argv += ['--archives', os.fspath(folder)]
        machines.enter()
    machines.run('ip', 'link', 'set', 'lo', 'up')
    (archive,) = folder.glob(f'edgelog-agent-*-{args.processor}.tar.gz')
    try_archive(archive, args)
    print(f'{archive.name}: passed')
    return 0


if __name__ == '__main__':
    sys.exit(main())
