"""Installs the packages on bare Debians with systemd, by the commands of the manual. Exit code 77 without root.

quick-start  docs/install/install.md, from packages to a site's first event; a cut link, a power cut, setup again, workers, purge,
             the default lake, backups that give way, and the recovery from a dead disk by docs/operate/restore.md
hub          docs/install/install.md: a site that has begun with --listen gets Mosquitto, and the messages of Zigbee2MQTT
backups      docs/operate/backup.md: the timer, a mail about a full disk, and an encrypted file on a new machine
cluster      docs/install/cluster.md: a server with data grows to three; the first is lost and replaced
upgrade      docs/reference/installation.md: an installation from source of the last release, with data and a backlog
arm64        the site's agent is the cross-compiled one, under qemu-user
archive      docs/install/any-linux.md: the site's agent is the archive's; it is upgraded, moved, and replaced by the package
bacnet       docs/connect/bacnet.md: from a thermostat on BACnet to the log, with edgelog-bacnet as a service
"""

import argparse
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import textwrap
import time
from pathlib import Path

from tests.debian import systems, thermostat
from tests.debian.released import built_release
from tests.debian.systems import ROOT, booted, machines, until
from tests.deploy.history import History
from tests.support import harness
from tests.support.alerting import MailServer
from tests.support.released_tree import RELEASE

SERVER = 'log.example.org'
INSTALL_SERVER = 'sudo apt install ./edgelog{,-broker,-connect,-gateway,-server,-streams}_*.deb'
INSTALL_SITE = 'sudo apt install ./edgelog-agent_*.deb mosquitto mosquitto-clients'
WIPE = 'sudo apt purge "edgelog*"; sudo rm -r /var/lib/edgelog-*'
FINGERPRINT = 'sudo find /etc/edgelog -type f -exec sha256sum {} + | sort; systemctl show -p MainPID "edgelog-*"'


def blocks(page, heading):
    """(the text before it, its commands) for each block of commands in that section."""
    section = (ROOT / 'docs' / page).read_text().split(f'# {heading}\n')[1].split('\n## ')[0]
    parts = section.split('```')
    return [(text, textwrap.dedent(code).strip().splitlines()) for text, code in zip(parts[::2], parts[1::2], strict=False)]


def quick_start_steps(page='install/install.md'):
    """("server" or "site", command) for each command after those that build the packages."""
    steps = []
    for text, commands in blocks(page, 'Quick start')[1:]:
        place = re.findall(r'[Oo]n the (server|site)\b', text)
        assert place, f'the page does not say on which machine to run {commands}'
        steps += [(place[-1], command) for command in commands]
    return steps


def recovery_steps():
    return blocks('operate/restore.md', 'Recover a lost server')


def archive_commands():
    (_, (unpack, install, enrol_site)), *_ = blocks('install/any-linux.md', 'A site on any Linux')
    return unpack, install, enrol_site


def tar_commands():
    (_, back_up), (_, restore) = blocks('operate/tar-copies.md', 'Copies with tar and snapshots')
    return back_up, restore


def check_pages():
    """A release asks this before it compiles, so that a rewritten page does not end it hours later."""
    assert quick_start_steps() and archive_commands() and tar_commands() and recovery_steps()


def await_ready(system, port, status=200):
    ask = f'exec 3<>/dev/tcp/127.0.0.1/{port}; printf "GET /readyz HTTP/1.0\\r\\n\\r\\n" >&3; cat <&3'
    until(
        f'{system.name}:{port} answers {status}',
        lambda: f' {status} ' in system.attempt(ask).stdout[:20],
        lambda: system.attempt(ask).stdout + system.journal(),
    )


def enrol(server, site):
    site.type(server.type(f'sudo edgelog agent invite {site.name}').strip().splitlines()[-1])
    await_ready(site, 9590)


class Events:
    """Numbered events from each site."""

    def __init__(self, port=1883, login=''):
        self.sent, self.port, self.login = {}, port, login

    def send(self, site, count=20):
        first = self.sent.get(site.name, 0)
        lines = ''.join(f'{{"count":{n}}}\n' for n in range(first, first + count))
        # An agent that has just been restarted may not listen yet.
        until(f'{site.name} listens', lambda: site.attempt(f'ss -Hltn sport = :{self.port}').stdout, site.journal)
        site.type(f'mosquitto_pub -p {self.port} {self.login} -q 1 -l -t events/doors/counter', lines)
        self.sent[site.name] = first + count

    def check(self, server, read='sudo edgelog consume doors --from start --json'):
        """Each is in the log once, in order."""

        def stored():
            records = [json.loads(line) for line in server.attempt(read).stdout.splitlines()]
            return {
                site: [
                    record['value']['count']
                    for record in sorted(records, key=lambda record: record['offset'])
                    if record['key'] == f'{site}/counter'
                ]
                for site in self.sent
            }

        wanted = {site: list(range(count)) for site, count in self.sent.items()}
        until('every event is stored once', lambda: stored() == wanted, lambda: f'{stored()}\n{server.journal()}')


def type_quick_start(server, site, page='install/install.md'):
    """Returns the password of the site's devices."""
    printed = password = ''
    for place, command in quick_start_steps(page):
        system = server if place == 'server' else site
        if 'EL1-...' in command:
            told = system.type(command.replace('EL1-...', re.search(r'EL1-\S+', printed)[0]))
            password = re.search(r'password +(\w+)', told)[1]
            await_ready(site, 9590)  # a person takes longer than this to type the next line
        elif ' consume ' in command:
            until('the first event', lambda command=command: 'site-1/front' in server.attempt(command).stdout, site.journal)
            return password
        else:
            printed += system.type(command.replace('PASSWORD', password))
    raise AssertionError('the quick start reads no event')


def check_secured(server, site):
    assert 'sudo' in server.refusal('edgelog topic list')
    server.refusal(f'edgelog topic list --brokers {SERVER}:9093 --timeout 2s')
    public = {
        line.split()[3].rpartition(':')[2]
        for line in server.type('ss -Hltn').splitlines()
        if not re.match(r'127\.|\[::1\]', line.split()[3])
    }
    assert public == {'8443', '8883', '9093'}, public
    assert f'{server.address}:8883' in site.type('ss -Htn')
    for name in ('mqtt', 'enrol', 'broker', 'gateway', 'console', 'connect'):
        user = 'mosquitto' if name == 'mqtt' else name
        assert server.type(f'stat -c %U /proc/$(systemctl show --value -p MainPID edgelog-{name})') == f'edgelog-{user}\n'
        others = server.attempt(
            f'sudo -u edgelog-{user} find /etc/edgelog /var/lib/edgelog-* -readable -type f '
            r'-regex ".*\.\(key\|password\|secret\|token\)"'
        ).stdout.split()
        own = f'/etc/edgelog/{user}/', f'/var/lib/edgelog-{user}/', *(['/var/lib/edgelog-mosquitto/'] * (user == 'enrol'))
        assert others and all(path.startswith(own) for path in others), (user, others)
    assert 'Future versions' not in server.type('sudo journalctl --unit edgelog-mqtt --no-pager')  # of files' owners
    assert server.type('systemd-analyze verify /lib/systemd/system/edgelog-* 2>&1') == ''


def check_slips(server, site, events):
    """What operators do by mistake is either harmless or refused at once."""
    site.type('sudo sed -i "1i retension = 1" /etc/edgelog/agent.toml')
    site.refusal('sudo systemctl restart edgelog-agent')
    site.type('sudo sed -i 1d /etc/edgelog/agent.toml; sudo systemctl restart edgelog-agent')

    server.type('sudo systemctl stop edgelog-broker')
    assert 'journalctl -u edgelog-broker' in server.refusal('sudo edgelog status')
    server.type('sudo systemd-run --unit by-root edgelog-broker --config /etc/edgelog/broker.toml')
    await_ready(server, 9292)
    server.type('sudo edgelog topic create by-root; sudo systemctl stop by-root; sudo systemctl start edgelog-broker')
    await_ready(server, 9292)

    server.type('sudo cp -p /etc/edgelog/watch.toml /root; sudo install -m 600 /etc/hostname /etc/edgelog/watch/hook.password')
    server.type(
        'sudo tee -a /etc/edgelog/watch.toml',
        '[[notify]]\nurl = "http://127.0.0.1:8090/"\npassword_file = "watch/hook.password"\n',
    )
    assert 'chgrp edgelog-watch' in server.refusal('sudo edgelog alert test')
    server.type('sudo cp -p /root/watch.toml /etc/edgelog')

    await_ready(server, 9392)
    server.type('sudo systemctl stop edgelog-gateway')
    until('status misses the gateway', lambda: 'No gateway' in server.attempt('sudo edgelog status').stdout)
    events.send(site)
    server.type('sudo systemctl start edgelog-gateway')
    events.check(server)


def check_copyright(system):
    for package in system.type("dpkg-query -W -f '${db:Status-Status} ${Package}\\n' 'edgelog*'").splitlines():
        if package.startswith('installed '):
            notices = system.type(f'cat /usr/share/doc/{package.split()[1]}/copyright')
            assert all(holder in notices for holder in ('edgelog developers', 'Cincinnati', 'Lohmann')), package


def check_manual(server):
    docs = server.root / 'usr/share/doc/edgelog/docs'
    pages = [page for page in docs.rglob('*.md') if 'internals' not in page.parts]
    linked = {(page.parent / name).resolve() for page in pages for name in re.findall(r'\]\(([\w./-]+\.md)', page.read_text())}
    assert (docs.parent / 'CHANGELOG.md').resolve() in linked
    assert not (missing := [target for target in linked if not target.exists()]), missing


def check_consent(server, site, install):
    """An installer adds the copies of the keys, which a consent of 0.6 lacks, and never changes what was decided."""
    consent, copies = '/etc/edgelog/agent.upgrades', '/etc/edgelog/agent.upgrades-keys /etc/.edgelog-agent.upgrades-keys'
    site.write('release.pub', server.type('openssl ecparam -genkey -noout -name prime256v1 | openssl pkey -pubout'))
    for words, mode, count in (('on --key release.pub', 644, 2), ('on', 666, 0), ('off', 644, 2)):
        site.type(f'sudo edgelog-agent upgrades {words} --no-start; sudo rm {copies}; sudo chmod {mode} {consent}')
        decided = site.type(f'cat {consent}; stat -c %a {consent}')
        site.type(install)
        assert site.type(f'cat {consent}; stat -c %a {consent}') == decided
        assert site.attempt(f'readlink {copies}').stdout.count('BEGIN PUBLIC KEY') == count, words
        site.type(f'sudo chmod 644 {consent}')


def check_workers(server, events):
    server.type(f'sudo apt install ./edgelog-{{connect,streams}}_*.deb; sudo edgelog setup {SERVER}')
    server.type(
        'sudo tee -a /etc/edgelog/connect.toml',
        '[sink.doors]\ntopics = ["doors"]\ndatabase = "sqlite:/var/lib/edgelog-connect/building.db"\n',
    )
    server.write(
        '/etc/edgelog/queries/seventh.toml',
        'sql = "SELECT key, count FROM doors WHERE count = 7"\nto = "seventh"\nfrom.doors = { count = "integer?" }\n',
    )
    server.type('sudo systemctl enable edgelog-connect edgelog-streams; sudo systemctl restart edgelog-connect edgelog-streams')
    rows = (
        "sudo python3 -c \"import sqlite3; print(sqlite3.connect('file:/var/lib/edgelog-connect/building.db?mode=ro', "
        "uri=True).execute('SELECT count(count) FROM doors').fetchone()[0])\""
    )
    until('the sink has all rows', lambda: server.attempt(rows).stdout == f'{sum(events.sent.values())}\n', server.journal)
    until(
        'the query has its result',
        lambda: '"count":7' in server.attempt('sudo edgelog consume seventh --from start').stdout,
        server.journal,
    )
    assert len(server.type('sudo edgelog worker list --names').split()) == 2
    server.type('sudo systemctl reload edgelog-streams edgelog-mqtt')


def check_backups_give_way(server):
    """An old backup that is as large as the disk goes without a command. It takes no blocks."""
    (last,) = server.as_root('ls /var/backups/edgelog-server/*.backup | tail -1').split()
    older = re.sub(r'-\d{4}-', '-2020-', last)
    journal = 'sudo journalctl --quiet --unit edgelog-backup-room.service --output cat'
    assert server.type(f'sudo systemctl start edgelog-backup-room; {journal}') == ''
    server.as_root(f'truncate --size {shutil.disk_usage(server.root).total} {older}')
    until('the old backup has given way', lambda: not (server.root / older[1:]).exists(), server.journal)
    assert (server.root / last[1:]).exists()


def check_dead_disk(base, packages, server, site, events):
    """Only the backups' disk survives. The site gives back what it has sent since the night."""
    history, mount = History(server.as_root), 'sudo mkdir /backup; sudo mount -t tmpfs -o mode=700 backups /backup'
    assert 'has no copy' in server.attempt('sudo edgelog status').stdout
    server.type(f'{mount}; echo \'folder = "/backup"\' | sudo tee /etc/edgelog/backup.toml')
    server.type('sudo systemctl start edgelog-backup')  # This copy is the unit's, with its few capabilities.
    assert 'has no copy' not in server.attempt('sudo edgelog status').stdout
    events.send(site)
    events.check(server)

    disk = server.type('sudo tar -C /backup -c . | base64')
    server.replace_disk(base)
    events.send(site)
    server.receive(packages)
    server.type(f'{mount}; base64 -d | sudo tar -C /backup -x', disk)
    (_, commands), *_ = recovery_steps()
    told = server.type('\n'.join(commands) + ' --yes')
    assert 'gets energy from its copy' in told, told
    history.check()
    events.check(server)
    server.type('systemctl is-active edgelog-backup.timer; sudo systemctl start edgelog-backup')


def quick_start(base, packages):
    with booted(base, SERVER, 'site-1') as (server, site):
        for system in (server, site):
            system.refusal('command -v cc gcc g++ git')
            system.receive(packages)
        began = time.monotonic()
        password = type_quick_start(server, site)
        print(f'from packages to the first event: {time.monotonic() - began:.0f} s', flush=True)
        check_secured(server, site)
        check_copyright(server)
        check_manual(server)
        check_backups_give_way(server)
        history = History(server.as_root)
        history.add_viewers()
        history.store()
        history.check()

        events = Events(login=f'-u devices -P {password}')
        site.link('down')
        events.send(site)
        await_ready(site, 9590, 503)
        site.type('sudo systemctl restart edgelog-agent')
        events.send(site)
        site.link('up')
        events.check(server)
        check_slips(server, site, events)

        server.type('echo "# mine" | sudo tee -a /etc/edgelog/gateway.toml')
        before = server.type(FINGERPRINT)
        server.type(f'sudo edgelog setup {SERVER}')
        assert 'sudo' in server.refusal(f'edgelog setup {SERVER}')
        assert f'names this server {SERVER}' in server.refusal('sudo edgelog setup localhost')
        assert 'majority' in server.refusal(f'sudo edgelog setup {SERVER} --add site-1')
        assert 'has no address' in server.refusal(f'sudo edgelog setup {SERVER} --add site-1,nowhere.invalid')
        assert 'server of its own' in server.refusal(f'sudo edgelog setup {SERVER} --join EL1-x')
        assert server.type(FINGERPRINT) == before
        server.type('sudo systemctl stop edgelog-mqtt; sudo systemd-run python3 -m http.server 9192 --bind 127.0.0.1')
        until('the port is taken', lambda: ':9192 ' in server.type('ss -Hltn'))
        assert 'another program' in server.refusal(f'sudo edgelog setup {SERVER}')

        for system in (server, site):
            system.power_off()
            system.boot()
        await_ready(site, 9590)
        events.send(site)
        events.check(server)
        check_workers(server, events)
        history.check_sum()
        check_consent(server, site, 'sudo apt install --reinstall ./edgelog-agent_*.deb')

        before = server.type('systemctl show -p MainPID edgelog-broker')
        server.type(INSTALL_SERVER + ' --reinstall')
        assert server.type('systemctl show -p MainPID edgelog-broker') not in (before, 'MainPID=0\n')
        server.type('sudo apt purge "edgelog*"; test ! -e /etc/edgelog/broker.toml')
        assert not re.search(':(9093|8883|8443) ', server.type('ss -Hltn'))
        site.type('sudo apt purge edgelog-agent; test ! -e /etc/edgelog; sudo apt install ./edgelog-agent_*.deb')
        site.type('sudo edgelog-agent listen')  # The data folder still has the users.
        server.type(f'{INSTALL_SERVER}; sudo edgelog setup {SERVER}')
        events.send(site)
        events.check(server)
        history.check()
        check_dead_disk(base, packages, server, site, events)

        back_up, restore = tar_commands()
        server.type('\n'.join([*back_up, WIPE, INSTALL_SERVER]))
        events.send(site)
        server.type('\n'.join(restore))
        events.check(server)
        history.check()


def hub(base, packages):
    (_, (install,)), (_, (subscribe,)), (_, reads) = blocks('install/install.md', 'A site with a hub')
    with booted(base, SERVER, 'site-1') as (server, site):
        for system in (server, site):
            system.receive(packages)
        type_quick_start(server, site)
        site.type(r"sudo sed -i '/^\[\[input/,$d' /etc/edgelog/agent.toml; sudo systemctl stop edgelog-agent")
        site.type(install)
        site.type('mosquitto_pub -q 1 -r -s -t zigbee2mqtt/bridge/state', '{"state":"online"}')
        printed = re.findall(r'^  (\w+ \w+)$', site.type(subscribe), re.M)
        assert printed == blocks('connect/inputs.md', 'The agent subscribes')[1][1], printed
        site.write('/etc/mosquitto/conf.d/edgelog.conf', '\n'.join(printed) + '\n')
        await_ready(site, 9590)

        site.type('sudo systemctl stop edgelog-agent; sudo systemctl restart mosquitto')
        site.type('mosquitto_pub -s -t zigbee2mqtt/office', '{"temperature":21.5}')  # QoS 0 waits only with those settings.
        site.type('sudo systemctl start edgelog-agent')
        for read in reads:
            until(read, lambda read=read: 'office' in server.attempt(read).stdout, site.journal)


def run_backup_timer(server):
    """Moves the night to now, and waits for the service's end."""
    show = 'systemctl show --value -p ExecMainExitTimestampMonotonic edgelog-backup.service'
    before = server.type(show)
    server.type(
        'sudo install -D -m 644 /dev/stdin /run/systemd/system/edgelog-backup.timer.d/now.conf',
        '[Timer]\nOnActiveSec=1\nAccuracySec=1\n',
    )
    server.type('sudo systemctl daemon-reload; sudo systemctl try-restart edgelog-backup.timer')
    until('the timer has run', lambda: server.attempt(show).stdout not in (before, '0\n'), server.journal)


def backups(base, packages):
    mail, folder = MailServer(), '/var/backups/edgelog-server'
    mail.controller.hostname = machines.HERE
    with booted(base, SERVER, 'spare') as (server, spare), mail:
        for system in (server, spare):
            system.receive(packages)
            system.type(INSTALL_SERVER)
            system.refusal('systemctl is-active edgelog-backup.timer')
        assert 'survives only mistakes' in server.type(f'sudo edgelog setup {SERVER}')
        server.type('sudo edgelog topic create doors; echo kept | sudo edgelog produce doors')
        key = spare.type('age-keygen -o backup.key; age-keygen -y backup.key').strip()
        server.type('sudo tee -a /etc/edgelog/backup.toml', f'encrypt_to = ["{key}"]\n')
        run_backup_timer(server)
        file = max((server.root / folder[1:]).glob('*.age'))
        assert b'PRIVATE KEY' not in file.read_bytes()
        status = server.attempt('sudo edgelog status').stdout
        assert re.search('Backup .* old', status), status
        spare.receive([file])

        server.type(
            'sudo tee -a /etc/edgelog/watch.toml',
            f'[[notify]]\nurl = "smtp://{machines.HERE}:{mail.port}"\nfrom = "edgelog@example.org"\nto = ["ops@example.org"]\n',
        )
        server.type("""sudo sed -i '1i alert_after = "1s"' /etc/edgelog/watch.toml; sudo systemctl restart edgelog-watch""")
        server.type(f'sudo mount -t tmpfs -o size=4k,mode=700 full {folder}')
        run_backup_timer(server)
        until('the mail', lambda: any('backup failed' in subject + body for subject, body in mail.messages), server.journal)

        server.link('down')
        spare.write('/etc/hosts', f'127.0.0.1 localhost\n{spare.address} {SERVER} spare\n')
        assert '--identity' in spare.refusal(f'sudo edgelog restore {file.name}')
        spare.type(f'sudo edgelog restore {file.name} --identity backup.key --yes; sudo edgelog setup {SERVER}')
        assert 'kept' in spare.type('sudo edgelog restore --take-over --yes; sudo edgelog consume doors --from start')
        run_backup_timer(spare)
        assert '.backup.age' in spare.type(f'sudo ls {folder}')


def cluster(base, packages):
    with booted(base, 'log1.example.org', 'log2.example.org', 'log3.example.org', 'site-1') as (*servers, site):
        for system in (*servers, site):
            system.receive(packages)
            system.type(INSTALL_SITE if system is site else INSTALL_SERVER)
        first, second, third = servers
        first.type(f'sudo edgelog setup {first.name}')
        enrol(first, site)
        events = Events()
        events.send(site)
        events.check(first)

        (_, (add,)), (_, (join,)), *_ = blocks('install/cluster.md', 'Set up')
        first.type('sudo sed -i s/7d/unlimited/ /etc/edgelog/gateway.toml')
        printed = first.type(add)
        for server in (second, third):
            typed = re.search(re.escape(join.replace('log2', server.name[:4]).removesuffix('CODE')) + r'\S+', printed)[0]
            server.type(typed)
            server.type(typed)
            server.type('grep ^retention.*unlimited /etc/edgelog/gateway.toml')
        events.send(site)
        doors = 'sudo edgelog topic list --json | grep doors'
        until('three replicas', lambda: json.loads(third.type(doors))['replicas'] == 3)
        for server in servers:
            await_ready(server, 9292)
        site.type('sudo systemctl restart edgelog-agent')  # it asks for new servers daily, and when it starts
        until(
            'the site knows all servers',
            lambda: third.name in site.type('sudo cat /var/lib/edgelog-agent/enrolment/enrolled.toml'),
        )

        first.link('down')
        events.send(site)
        events.check(third)
        first.type(f'{WIPE}; {INSTALL_SERVER}')
        first.link('up')
        first.type(second.type(f'sudo edgelog setup {second.name} --add {first.name}').strip().splitlines()[-1])
        for server in servers:
            await_ready(server, 9292)
        second.power_off()
        events.send(site)
        events.check(first)


def install_release(system, released):
    """The files are where its `cmake --install` puts them. It needs no library that the packages do not need."""
    local = system.root / 'usr/local'
    shutil.copytree(released / 'deploy', local / 'share/edgelog/deploy', dirs_exist_ok=True)
    (local / 'lib/systemd/system').mkdir(parents=True, exist_ok=True)
    for name in ('', '-agent', '-broker', '-gateway'):
        shutil.copy(released / f'build/release/bin/edgelog{name}', local / 'bin')
    for name in ('agent', 'broker', 'gateway', 'mosquitto'):
        shutil.copy(released / f'deploy/systemd/edgelog-{name}.service', local / 'lib/systemd/system')
    libraries = '$(for package in edgelog{,-agent,-broker,-gateway}_*.deb; do dpkg-deb --field $package Depends; done)'
    system.type(
        f"IFS=$'\\n'; sudo apt satisfy --no-install-recommends mosquitto mosquitto-clients {libraries}; "
        'sudo useradd --system --home-dir /var/lib/edgelog --shell /usr/sbin/nologin edgelog; '
        'sudo install -d -o root -g edgelog -m 750 /etc/edgelog'
    )


def start_release(server, sites):
    """As the manual of that release says."""
    server.type(
        'sudo apt install python3 openssl; sudo /usr/local/share/edgelog/deploy/mosquitto.py cloud --dir '
        f'/etc/edgelog/mosquitto --port 9192 --tls-port 8883 --names {SERVER} --agents site-1,site-2; '
        'sudo install -o edgelog -m 600 /etc/edgelog/mosquitto/gateway.password /etc/edgelog/'
    )
    server.write(
        '/etc/edgelog/broker.toml', 'data = "/var/lib/edgelog-broker"\nlisten = "0.0.0.0:9092"\nadmin = "127.0.0.1:9292"\n'
    )
    server.write(
        '/etc/edgelog/gateway.toml',
        'brokers = ["127.0.0.1:9092"]\nmqtt = "127.0.0.1:9192"\npassword_file = "/etc/edgelog/gateway.password"\n',
    )
    server.type('sudo systemctl enable --now edgelog-mosquitto edgelog-broker edgelog-gateway')
    for site in sites:
        for name in ('ca.pem', f'{site.name}.pem', f'{site.name}.key'):
            site.write(f'/etc/edgelog/{name}', server.type(f'sudo cat /etc/edgelog/mosquitto/{name}'))
        site.write(
            '/etc/edgelog/agent.toml',
            f"""\
id = "{site.name}"
data = "/var/lib/edgelog-agent"
admin = "127.0.0.1:9590"
[uplink]
host = "{SERVER}"
port = 8883
ca_file = "/etc/edgelog/ca.pem"
certificate_file = "/etc/edgelog/{site.name}.pem"
key_file = "/etc/edgelog/{site.name}.key"
[[input]]
name = "devices"
kind = "mqtt-proxy"
listen = "0.0.0.0:1884"
server = "127.0.0.1:1883"
mapping = "plain-json"
""",
        )
        key = f'/etc/edgelog/{site.name}.key'
        site.type(f'sudo chown edgelog {key}; sudo chmod 600 {key}; sudo systemctl enable --now edgelog-agent')
        await_ready(site, 9590)


def program(system, service):
    return system.type(f'sudo readlink /proc/$(systemctl show --value -p MainPID edgelog-{service})/exe').strip()


def upgrade(base, packages, released):
    with booted(base, SERVER, 'site-1', 'site-2') as (server, untouched, upgraded):
        for system in (server, untouched, upgraded):
            system.receive(packages)
            install_release(system, released)
        start_release(server, (untouched, upgraded))
        events, read = Events(port=1884), 'edgelog consume doors --from start --json --brokers 127.0.0.1:9092'

        def send_and_check(*how):
            events.send(untouched)
            events.send(upgraded)
            events.check(server, *how)

        events.send(untouched, 1000)
        events.send(upgraded, 1000)
        events.check(server, read)
        for site in (untouched, upgraded):
            site.link('down')
            events.send(site, 1000)
        process = untouched.type('systemctl show -p MainPID edgelog-agent')

        (_, on_server), (_, on_site), *_ = blocks('reference/installation.md', 'Switch from source to packages')
        server.type(on_server[0])
        upgraded.type(on_site[0])
        for system, service in ((server, 'broker'), (server, 'gateway'), (upgraded, 'agent')):
            assert program(system, service) == f'/usr/bin/edgelog-{service}'
        for site in (untouched, upgraded):
            site.link('up')
        await_ready(upgraded, 9590)
        send_and_check(read)

        configuration = server.type('sudo cat /etc/edgelog/{broker,gateway}.toml')
        printed = server.type(on_server[1])
        assert server.type('sudo cat /etc/edgelog/{broker,gateway}.toml') == configuration
        assert server.type('stat -c %U /proc/$(systemctl show --value -p MainPID edgelog-mqtt)') == 'edgelog-mosquitto\n'
        server.refusal('cat /etc/edgelog/broker.toml')
        assert 'masked' in server.refusal('sudo systemctl restart edgelog-mosquitto')
        assert 'Secure it first' in server.refusal(f'sudo edgelog setup {SERVER} --add site-1,site-2')
        send_and_check(read)

        server.type('sudo tee -a /etc/edgelog/broker.toml', printed[printed.index('listeners = ') :])
        for _, commands in blocks('operate/security.md', 'Secure a broker that is open'):
            server.type('\n'.join(commands))
        server.refusal(read + ' --timeout 2s')
        send_and_check()
        assert untouched.type('systemctl show -p MainPID edgelog-agent') == process
        await_ready(server, 8090)

        for system in (server, upgraded):
            system.power_off()
            system.boot()
        await_ready(upgraded, 9590)
        send_and_check()


def arm64(base, packages, agent):
    with booted(base, SERVER, 'site-1') as (server, site):
        server.receive(packages)
        server.type(f'{INSTALL_SERVER}; sudo edgelog setup {SERVER}')
        site.receive([agent])
        site.type('sudo apt install --no-install-recommends qemu-user mosquitto mosquitto-clients ./edgelog-agent_*.deb')
        program, emulated = '/usr/bin/edgelog-agent', 'qemu-aarch64'
        if '+deb12_' in agent.name:  # It holds the archive, whose script would start the loader without the emulator.
            top = '/usr/lib/edgelog-agent'
            program = f'{top}/libexec/edgelog-agent'
            emulated = f'env EDGELOG_ARCHIVE={top} qemu-aarch64 {top}/lib/edgelog-agent --library-path {top}/lib'
        assert site.type(f'od -An -tu2 -j18 -N2 {program}').strip() == '183'  # ELF's number for AArch64
        # The kernel's binfmt_misc is shared with the host, so the unit names the emulator, which writes its own code.
        site.type('sudo mkdir /etc/systemd/system/edgelog-agent.service.d')
        site.write(
            '/etc/systemd/system/edgelog-agent.service.d/qemu.conf',
            '[Service]\nMemoryDenyWriteExecute=no\nExecStart=\n'
            f'ExecStart={emulated} {program} --config /etc/edgelog/agent.toml\n',
        )
        invitation = server.type('sudo edgelog agent invite site-1').strip().splitlines()[-1]
        site.type(invitation.replace('edgelog-agent', f'{emulated} {program}', 1))
        await_ready(site, 9590)
        check_copyright(site)
        events = Events()
        events.send(site, 1000)
        site.link('down')
        events.send(site, 1000)
        site.type('sudo systemctl restart edgelog-agent')
        site.link('up')
        events.check(server)


def archive(base, packages, agent):
    commands = archive_commands()
    with booted(base, SERVER, 'site-1') as (server, site):
        server.receive(packages)
        server.type(f'{INSTALL_SERVER}; sudo edgelog setup {SERVER}')
        site.receive([agent, *packages])
        site.type('sudo apt install mosquitto-clients')
        code = re.search(r'EL1-\S+', server.type('sudo edgelog agent invite site-1'))[0]
        assert 'temporary' in site.refusal(f'{commands[0]}; {commands[1]} --data /var/tmp/events')
        told = site.type('\n'.join(commands).replace('EL1-...', code))
        events = Events(login='-u devices -P ' + re.search(r'password +(\w+)', told)[1])

        def send_and_check(expected):
            await_ready(site, 9590)
            assert program(site, 'agent') == expected
            assert site.type('stat -c %U /proc/$(systemctl show --value -p MainPID edgelog-agent)') == 'edgelog-agent\n'
            events.send(site)
            events.check(server)

        send_and_check('/opt/edgelog-agent/lib/edgelog-agent')
        assert site.type('systemd-analyze verify edgelog-agent.service 2>&1') == ''
        site.power_off()
        site.boot()
        send_and_check('/opt/edgelog-agent/lib/edgelog-agent')
        assert 'Restarted the service' in site.type(commands[1])
        check_consent(server, site, commands[1])
        send_and_check('/opt/edgelog-agent/lib/edgelog-agent')

        site.type(
            'sudo /opt/edgelog-agent/install --remove; sudo mv /var/lib/edgelog-agent /srv/events; '
            'sudo sed -i s,/var/lib/edgelog-agent,/srv/events, /etc/edgelog/agent.toml'
        )
        assert 'Started the service' in site.type(commands[1])
        send_and_check('/opt/edgelog-agent/lib/edgelog-agent')

        site.type('sudo useradd edgelog; sudo apt install ./edgelog-agent_*.deb')
        assert 'a package has installed' in site.refusal(commands[1])
        site.type('sudo /opt/edgelog-agent/install --remove')
        send_and_check('/usr/bin/edgelog-agent')


def bacnet(base, packages):
    (_, install), (_, (discover, *_)), (_, (_, *settings)), (_, start) = blocks(
        'connect/bacnet.md', 'From a thermostat on BACnet to its chart'
    )
    with booted(base, SERVER, 'site-1') as (server, site), thermostat.beside(site):
        for system in (server, site):
            system.receive(packages)
        server.type(f'{INSTALL_SERVER}; sudo edgelog setup {SERVER}')
        site.type(INSTALL_SITE)
        enrol(server, site)
        site.type('\n'.join([*install, discover.removeprefix('$ ')]))
        site.type('sudo tee -a /etc/edgelog/agent.toml', textwrap.dedent('\n'.join(settings)) + '\n')
        site.type('\n'.join(start))

        def await_readings(count):
            read = 'sudo edgelog consume climate --from start --json | grep "site-1/Room 12/Zone Temp"'
            until(
                f'{count} readings',
                lambda: (
                    [json.loads(line)['value']['temperature_c'] for line in server.attempt(read).stdout.splitlines()]
                    == [22] * count
                ),
                lambda: server.attempt(read).stdout + site.journal(),
            )

        await_readings(1)
        site.type('echo nonsense | sudo tee /etc/edgelog/points.csv')
        site.refusal('sudo systemctl restart edgelog-bacnet')
        site.type('\n'.join(start))
        await_readings(2)
        site.type(install[-1])  # An upgrade restarts the service.
        await_readings(3)


def packaged(*flags):
    return ROOT / subprocess.check_output([ROOT / 'run', 'package', *flags], text=True).strip()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    scenarios = {
        'quick-start': quick_start,
        'cluster': cluster,
        'upgrade': upgrade,
        'arm64': arm64,
        'archive': archive,
        'bacnet': bacnet,
        'backups': backups,
        'hub': hub,
    }
    parser.add_argument('scenario', choices=scenarios)
    parser.add_argument('--packages', type=Path, help='their folder (default: packages the preset release)')
    parser.add_argument('--arm64', type=Path, help="the folder of that agent's package (default: builds it)")
    parser.add_argument('--archives', type=Path, help="the folder of the agent's archives (default: builds that for amd64)")
    parser.add_argument('--released', type=Path, help=f'a checkout of {RELEASE}, built (default: builds it)')
    parser.add_argument('--dir', type=Path, default=ROOT / 'build/debians', help='keeps the bare systems')
    args = parser.parse_args()
    if not systems.possible() or (args.scenario in ('arm64', 'archive') and platform.machine() != 'x86_64'):
        harness.skip('needs root, cgroup2, debootstrap and systemd-nspawn')
    packages = sorted((args.packages or packaged('--preset', 'release')).absolute().glob('*.deb'))
    release = re.search(r'\+deb(\d+)_', packages[0].name)[1]
    base = args.dir.absolute() / f'debian{release}'
    flags, more = ['--packages', packages[0].parent, '--dir', base.parent], []
    if args.scenario == 'upgrade':
        more = [(args.released or built_release()).absolute()]
        flags += ['--released', *more]
    if args.scenario == 'arm64':
        more = [*(args.arm64 or packaged('--arch', 'arm64', '--debian', release)).absolute().glob('*.deb')]
        flags += ['--arm64', more[0].parent]
    if args.scenario == 'archive':
        more = [*(args.archives or packaged('--portable', '--arch', 'amd64')).absolute().glob('*-amd64.tar.gz')]
        flags += ['--archives', more[0].parent]
    if not machines.entered():
        systems.prepare(base, release, packages, ['mosquitto-clients'])
        if args.scenario == 'arm64':
            systems.prepare(base, release, more, ['--no-install-recommends', 'qemu-user'], ['arm64'])
        if args.scenario == 'bacnet':
            systems.prepare(base, release, packages, ['python3-venv'])
            thermostat.download()
        sys.orig_argv[1:] = ['-m', 'tests.debian.packages', args.scenario, *map(os.fspath, flags)]
        machines.enter()
    scenarios[args.scenario](base, packages, *more)
    print(f'{args.scenario}: passed on Debian {release}')
    return 0


if __name__ == '__main__':
    sys.exit(main())
