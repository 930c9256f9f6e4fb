"""Upgrades the Debian packages of the last release under traffic, and rolls back, as docs/install/upgrade.md says.

A server and a site are installed by that release's own quick start. The server also has a lake, a query and a sink.
Exit code 77 without root.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Iterable
from pathlib import Path

from tests.debian import systems
from tests.debian.packages import SERVER, await_ready, packaged, type_quick_start
from tests.debian.released import programs_of_last_release
from tests.debian.systems import ROOT, System, booted, machines, until
from tests.debian.traffic import Traffic
from tests.deploy.history import History
from tests.support import harness
from tests.support.released_tree import RELEASE

SERVICES = {SERVER: ('broker', 'connect', 'console', 'enrol', 'gateway', 'streams', 'watch'), 'site-1': ('agent',)}
SERVER_PACKAGES = './edgelog{,-broker,-connect,-gateway,-server,-streams}_*.deb'
NEW_SETTING = 'connections = "/etc/edgelog/connections"'  # of connect.toml
PAGE = (ROOT / 'docs/install/upgrade.md').read_text()


def follow(words: str) -> str:
    """So a change of the page fails the test until the step follows it."""
    assert words in PAGE, f'docs/install/upgrade.md no longer says: {words}'
    print(f'-- {words}', flush=True)
    return words


def git(*words: str) -> bytes:
    done = subprocess.run(['git', '-C', ROOT, *words], capture_output=True, check=False)
    if done.returncode:
        harness.skip(f'git lacks the commit {RELEASE}')
    return done.stdout


def package_release(programs: Path | None, out: Path) -> None:
    """With the release's own script, units and setup."""
    archive = git('archive', RELEASE)
    programs = programs or programs_of_last_release()
    architecture = subprocess.check_output(['dpkg', '--print-architecture'], text=True).strip()
    variables = {
        'SOURCE_DATE_EPOCH': git('log', '-1', '--format=%ct', RELEASE).decode().strip(),
        'DPKG_DEB_COMPRESSOR_TYPE': 'none',
        # Its rules would take the libstdc++ of another compiler, which no package owns.
        'LD_LIBRARY_PATH': f'/lib/{sysconfig.get_config_var("MULTIARCH")}',
    }
    with tempfile.TemporaryDirectory() as tree:
        subprocess.run(['tar', '-x', '-C', tree], input=archive, check=True)
        subprocess.run([f'{tree}/debian/build.sh', programs, architecture, out], env=os.environ | variables, check=True)


def version_of(packages: list[Path]) -> str:
    return packages[0].name.split('_')[1].partition('+')[0]


def hand_out(packages: list[Path], receivers: Iterable[System]) -> None:
    for system in receivers:
        system.type('rm -f ./*.deb')
        system.receive(packages)


def install_release(server: System, site: System, packages: list[Path]) -> Traffic:
    hand_out(packages, (server, site))
    with tempfile.NamedTemporaryFile() as page:
        Path(page.name).write_bytes(git('show', f'{RELEASE}:docs/install/install.md'))
        password = type_quick_start(server, site, page.name)
    server.type(f'sudo apt install ./edgelog-streams_*.deb; sudo edgelog setup {SERVER}')
    server.type("sudo sed -i 's/7d/30d/' /etc/edgelog/gateway.toml; sudo systemctl restart edgelog-gateway")
    server.type("sudo sed -i 's/^keep = 7/keep = 3/' /etc/edgelog/backup.toml")
    site.type("""sudo sed -i 's/"json"/"plain-json"/' /etc/edgelog/agent.toml; sudo systemctl restart edgelog-agent""")
    return Traffic(server, site, password)


def settings_of(system: System) -> set[str]:
    """Each file's hash, without the list of workers that setup has written and now removes.

    The console's certificate and key are no settings, nor is a CA's serial number: setup issues that certificate."""
    hashed = 'echo "$0 $(sed "/^workers = .*kept up to date by/d" "$0" | sha256sum)"'
    issued = '! -name ca.srl ! -name console.pem ! -name console.key'
    return set(system.type(f"sudo find /etc/edgelog -type f {issued} -exec sh -c '{hashed}' {{}} ';'").splitlines())


class Installation:
    """It notes the settings and stores a year in the lake, and then checks after each change that nothing is lost."""

    def __init__(self, server: System, site: System, traffic: Traffic) -> None:
        self.server, self.site, self.traffic = server, site, traffic
        self.history = History(server.as_root)
        self.history.add_viewers()
        self.history.store()
        self.settings = {system: settings_of(system) for system in (server, site)}

    def check(self, version: str) -> None:
        self.traffic.check()
        self.history.check()
        for system, settings in self.settings.items():
            assert not (changed := settings - settings_of(system)), changed
            for name in SERVICES[system.name]:
                # The program in memory answers, even if its file has been replaced.
                told = system.type(f'sudo /proc/$(systemctl show --value -p MainPID edgelog-{name})/exe --version')
                assert version in told.split(), (name, told)
        until(
            'edgelog status exits with 0',
            lambda: self.server.attempt('sudo edgelog status').returncode == 0,
            lambda: self.server.attempt('sudo edgelog status 2>&1').stdout + self.server.journal(),
        )
        print(self.server.type('sudo edgelog status'))

    def upgrade(self, packages: list[Path]) -> None:
        server, site = self.server, self.site
        hand_out(packages, (server, site))
        server.type(follow('sudo edgelog backup FILE').replace('FILE', 'before.backup'))
        follow('`apt install` the new packages')
        server.type(f'sudo apt install {SERVER_PACKAGES}')
        follow("when the upgraded broker's `/readyz` returns 200")
        await_ready(server, 9292)
        self.traffic.check()
        print(server.type(follow('sudo edgelog setup HOST').replace('HOST', SERVER)))
        follow('Setup narrows the logins that it has made')
        users = server.type('sudo edgelog user list')
        assert all(re.search(rf'(?m)^{name}-1\s.*-\(internal\)', users) for name in ('connect', 'gateway', 'streams')), users
        server.type('sudo systemctl restart edgelog-gateway edgelog-streams edgelog-connect')  # Their passwords must still fit.
        self.traffic.check()
        follow('Upgrade the sites last')
        site.type('sudo apt install ./edgelog-agent_*.deb')
        follow('Run `sudo edgelog status`')
        self.check(version_of(packages))

    def use_new_version(self) -> None:
        """Afterwards the server has data and a setting that the release does not know."""
        server = self.server

        def watched() -> set[str]:
            rows = map(json.loads, server.type('sudo edgelog worker list --json').splitlines())
            return {row['name'].partition('/')[0] for row in rows if row['watched']}

        until('both workers are listed', lambda: watched() == {'connect', 'streams'}, server.journal)
        server.type('sudo systemctl start edgelog-backup')
        server.type(f"sudo sed -i '1i {NEW_SETTING}' /etc/edgelog/connect.toml; sudo systemctl restart edgelog-connect")

    def check_mysql(self) -> None:
        """That library would take my.cnf from another MySQL."""
        assert 'mariadb' not in self.server.type("dpkg-query -W -f '${Depends} ${Recommends}' edgelog-connect")

    def roll_back(self, packages: list[Path]) -> None:
        server, site = self.server, self.site
        hand_out(packages, (server, site))
        site.type(follow('sudo apt install --allow-downgrades ./edgelog-agent_*.deb'))
        self.traffic.check()
        follow('remove every setting and flag that the old version lacks')
        server.type('sudo sed -i /^connections/d /etc/edgelog/connect.toml')
        server.type(follow(f'sudo apt install --allow-downgrades {SERVER_PACKAGES}'))
        self.check(version_of(packages))
        server.type('sudo systemctl start edgelog-backup')


def upgrade_and_roll_back(base: Path, old: list[Path], new: list[Path]) -> None:
    assert version_of(old) != version_of(new), f'{RELEASE} is not the last release: both are {version_of(new)}'
    with booted(base, SERVER, 'site-1') as (server, site):
        installation = Installation(server, site, install_release(server, site, old))
        installation.check(version_of(old))
        installation.upgrade(new)
        installation.use_new_version()
        installation.check_mysql()
        installation.roll_back(old)
        installation.traffic.end()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--packages', type=Path, help="the folder of today's packages (default: packages the preset release)")
    parser.add_argument('--old', type=Path, help=f'the folder of the programs of {RELEASE} (default: builds them)')
    parser.add_argument('--dir', type=Path, default=ROOT / 'build/debians', help='keeps the bare systems')
    args = parser.parse_args()
    if not systems.possible():
        harness.skip('needs root, cgroup2, debootstrap and systemd-nspawn')
    folder = (args.packages or packaged('--preset', 'release')).absolute()
    old_folder = args.dir.absolute() / RELEASE
    if not machines.entered():
        package_release(args.old and args.old.absolute(), old_folder)
    old, new = sorted(old_folder.glob('*.deb')), sorted(folder.glob('*.deb'))
    (release,) = re.findall(r'\+deb(\d+)_', new[0].name)
    base = args.dir.absolute() / f'debian{release}'
    if not machines.entered():
        for packages in (old, new):
            systems.prepare(base, release, packages, ['mosquitto-clients'])
        sys.orig_argv[1:] = ['-m', 'tests.debian.last_release', '--packages', str(folder), '--dir', str(base.parent)]
        machines.enter()
    upgrade_and_roll_back(base, old, new)
    print(f'{version_of(old)} to {version_of(new)} and back: passed on Debian {release}')
    return 0


if __name__ == '__main__':
    sys.exit(main())
