"""Follows docs/install as a newcomer does, on three bare Debians, and counts the commands. Exit code 77 without root.

The laptop makes the apt repository and plays the devices. The server installs from that repository, and the site from
the agent's archive. Then come a first event, a mail on smoke, a setpoint and a backup. This process is the web server and
the mail server. The page's commands run under umask 027, as on a hardened machine, where others cannot read a new file.
"""

import argparse
import contextlib
import functools
import os
import platform
import re
import shutil
import ssl
import stat
import sys
import tempfile
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import certificates

from tests.debian import systems
from tests.debian.packages import SERVER, await_ready, blocks, packaged
from tests.debian.systems import ROOT, booted, machines, until
from tests.support import harness
from tests.support.alerting import MailServer

OUR_HOSTS = ['packages.example.org', 'mail.example.org']
MAIL_LOGIN = 'edgelog@example.org', 'a $ecret\\ "password"'
FROM_DEBIAN = ['apt-utils', 'gpg', 'gpg-agent', 'curl', 'ca-certificates', 'mosquitto-clients']


class Reader:
    """Types the page's commands, and fills in only what earlier commands have printed."""

    def __init__(self, server, site, laptop):
        self.server, self.site, self.laptop = server, site, laptop
        self.printed, self.commands, self.edits = '', 0, 0

    def steps(self, page, heading):
        """(machine, command) for each command of that section. A block of TOML becomes a command that appends it."""
        machine_of, steps = {'server': self.server, 'site': self.site, 'checkout': self.laptop, 'laptop': self.laptop}, []
        for text, lines in blocks(f'install/{page}', heading):
            places = re.findall(r'\b[OoIi]n (?:the|a) (server|site|checkout|laptop)\b', text)
            assert places, f'the page does not say on which machine to run {lines}'
            if lines[0] == 'toml':
                file = re.findall(r'`(/etc/\S+\.toml)`', text)[-1]
                commands = ['\n'.join([f"sudo tee -a {file} <<'END'", *lines[1:], 'END'])]
            else:
                commands = '\n'.join(lines).replace('|\n', '|').splitlines()
            steps += [(machine_of[places[-1]], command) for command in commands]
        return steps

    def find_printed(self, pattern):
        return re.search(pattern, self.printed, re.M)[1]

    def type(self, system, command, stdin=''):
        if command.endswith('\nEND'):
            self.edits += 1
        else:
            self.commands += 1
        if 'EL1-...' in command:
            command = command.replace('EL1-...', self.find_printed(r'(EL1-\S+)'))
        if command.startswith('mosquitto_'):  # A real device is another machine.
            login = '-P {} -h {}'.format(self.find_printed(r'^  password +(\w+)'), self.find_printed(r'^  host +(\S+)'))
            system, command = self.laptop, command.replace('-P PASSWORD', login)
        printed = system.type(f'umask 027; {command}', stdin)
        self.printed += printed
        return printed

    def follow(self, steps):
        for step in steps:
            self.type(*step)


class PublicFiles(SimpleHTTPRequestHandler):
    """Serves only what every user may read, as a web server with a user of its own does."""

    # HTTP/1.0 closes the socket without ending TLS, which Debian 13's apt reports as "unexpected eof while reading".
    protocol_version = 'HTTP/1.1'

    def send_head(self):
        file = Path(self.translate_path(self.path))
        way = [path for path in (file, *file.parents) if Path(self.directory) in path.parents and path.exists()]
        if all(path.stat().st_mode & stat.S_IROTH for path in way):
            return super().send_head()
        return self.send_error(403)


@contextlib.contextmanager
def web_and_mail(folder, clients):
    """Serves the folder by HTTPS, and yields the mail server. The clients trust their CA as they would a public one."""
    with tempfile.TemporaryDirectory() as name:
        keys = Path(name)
        ca = certificates.make_ca(keys)
        certificates.make_server(keys, OUR_HOSTS)
        for system in clients:
            system.type('sudo install -D -m 644 /dev/stdin /usr/local/share/ca-certificates/test.crt', ca.read_text())
            system.type('sudo tee -a /etc/hosts', f'{machines.HERE} {" ".join(OUR_HOSTS)}\n')
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(keys / 'server.pem', keys / 'server.key')
        mail = MailServer(465, keys, login=MAIL_LOGIN)
        mail.controller.hostname = machines.HERE
        files = functools.partial(PublicFiles, directory=folder)
        with mail, ThreadingHTTPServer((machines.HERE, 443), files) as web:
            web.socket = context.wrap_socket(web.socket, server_side=True)
            threading.Thread(target=web.serve_forever, daemon=True).start()
            try:
                yield mail
            finally:
                web.shutdown()


def fill_checkout(laptop, packages):
    """With what `./run package` leaves there. gpg's settings answer its question for a passphrase."""
    home = laptop.root / 'home/admin'
    laptop.type('mkdir -p tools build/packages/debian; mkdir -m 700 .gnupg')
    laptop.type('tee .gnupg/gpg.conf', 'batch\npinentry-mode loopback\npassphrase throwaway\n')
    shutil.copy(ROOT / 'tools/apt_repository.sh', home / 'tools')
    for package in packages:
        shutil.copy(package, home / 'build/packages/debian')


def first_event(reader):
    """The repository and the archive replace the quick start's other commands."""
    setup, invite, publish, (_, consume) = (
        step for step in reader.steps('install.md', 'Quick start') if step[1].startswith(('sudo edgelog ', 'mosquitto_pub '))
    )
    reader.follow(reader.steps('apt.md', 'An apt repository'))
    reader.follow([setup, invite, *reader.steps('any-linux.md', 'A site on any Linux')])
    await_ready(reader.site, 9590)
    reader.server.type('test -r /etc/apt/sources.list.d/edgelog.list')  # `apt download` runs without sudo.
    reader.type(*publish)
    until('the first event', lambda: 'site-1/front' in reader.server.attempt(consume).stdout, reader.site.journal)
    assert reader.type(reader.server, consume).count('site-1/front') == 1


def mail_on_smoke(reader, mail):
    settings, password, *activate, smoke, all_clear = reader.steps('after-install.md', 'Get a mail on smoke')
    reader.type(*settings)
    reader.type(*password, stdin=MAIL_LOGIN[1] + '\n')
    reader.follow(activate)
    assert mail.envelopes[0].rcpt_tos == ['ops@example.org']

    def subjects():
        return [subject for subject, body in mail.messages if 'smoke' in subject.lower() and 'kitchen' in subject + body]

    reader.type(*smoke)
    until('the mail on smoke', subjects, lambda: f'{mail.messages}\n{reader.server.journal()}')
    print(f'mail: {subjects()[0]}', flush=True)
    until('the alarm is listed', lambda: 'kitchen' in reader.server.attempt('sudo edgelog alert list').stdout)
    reader.type(*all_clear)
    until('the alarm ends', lambda: 'kitchen' not in reader.server.type('sudo edgelog alert list'))


def setpoint(reader):
    *prepare, (system, subscribe), send = reader.steps('after-install.md', 'Send a setpoint')
    reader.follow(prepare)
    await_ready(reader.site, 9590)
    reader.type(system, f'{subscribe} >received 2>&1 &')
    assert reader.type(*send) == 'site-1/office-3: published\n'
    until('the thermostat has it', lambda: reader.laptop.type('cat received') == '{"setpoint_c":18}\n')


def backup(reader):
    reader.follow(reader.steps('after-install.md', 'Back up, and choose how long events stay'))
    server, file = reader.server, reader.find_printed(r'^(/\S+\.backup): ')
    server.type(f'sudo edgelog restore {file} --topic doors --as doors-old')
    assert server.type('sudo edgelog consume doors-old --from start').count('site-1/front') == 1


def walk(base, packages, archive):
    with (
        booted(base, SERVER, 'site-1', 'laptop') as (server, site, laptop),
        web_and_mail(laptop.root / 'home/admin/build', [server]) as mail,
    ):
        fill_checkout(laptop, packages)
        site.receive([archive])
        reader = Reader(server, site, laptop)
        first_event(reader)
        print(f'{reader.commands} commands to the first event', flush=True)
        mail_on_smoke(reader, mail)
        setpoint(reader)
        backup(reader)
        until(
            'all is well',
            lambda: server.attempt('sudo edgelog status').returncode == 0,
            lambda: server.attempt('sudo edgelog status').stdout,
        )
        print(f'{reader.commands} commands and {reader.edits} edited files in all', flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--packages', type=Path, help='their folder (default: packages the preset release)')
    parser.add_argument('--archives', type=Path, help="the folder of the agent's archives (default: builds that for amd64)")
    parser.add_argument('--dir', type=Path, default=ROOT / 'build/debians', help='keeps the bare systems')
    args = parser.parse_args()
    if not systems.possible() or platform.machine() != 'x86_64':
        harness.skip('needs root, cgroup2, debootstrap and systemd-nspawn')
    packages = sorted((args.packages or packaged('--preset', 'release')).absolute().glob('*.deb'))
    archive = max((args.archives or packaged('--portable', '--arch', 'amd64')).absolute().glob('*-amd64.tar.gz'))
    release = re.search(r'\+deb(\d+)_', packages[0].name)[1]
    base = args.dir.absolute() / f'debian{release}'
    if not machines.entered():
        systems.prepare(base, release, packages, FROM_DEBIAN)
        flags = '--packages', packages[0].parent, '--archives', archive.parent, '--dir', base.parent
        sys.orig_argv[1:] = ['-m', 'tests.debian.walk', *map(os.fspath, flags)]
        machines.enter()
    walk(base, packages, archive)
    print(f'walk: passed on Debian {release}')
    return 0


if __name__ == '__main__':
    sys.exit(main())
