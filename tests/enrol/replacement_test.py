"""`edgelog agent replace-ca`, with the real programs and Mosquitto."""

import concurrent.futures
import itertools
import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

import pytest
from procs import get, port_answers, wait_until, write_text

from tests.enrol.enrolment_test import BROKERS, TIMEOUT, Case, Session, Site, expiry, openssl
from tests.support import harness
from tests.support.harness import options

# Every durable step ends with a rename. This kills the process that is about to do the one with the number KILL_AT.
KILLER = """#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
int rename(const char *from, const char *to) {
  if (strstr(to, getenv("KILL_IN"))) {
    int steps = open(getenv("KILL_STEPS"), O_WRONLY | O_APPEND);
    if (write(steps, ".", 1) == 1 && lseek(steps, 0, SEEK_CUR) == atoi(getenv("KILL_AT"))) raise(SIGKILL);
    close(steps);
  }
  return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
"""
# A power cut just after that rename, with the worst outcome: the rename has reached the disk, but files that were not synced
# are empty, and earlier renames whose folder was not synced are undone.
POWER_CUT = """#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
static __thread ino_t last_synced;
static struct { char *path, former[4096]; ino_t folder; int has_data, has_name; } steps[16];
static int count;
static ino_t inode(const char *path) { struct stat s; return stat(path, &s) ? 0 : s.st_ino; }
int fsync(int file) {
  struct stat s;
  last_synced = fstat(file, &s) ? 0 : s.st_ino;
  for (int i = 0; i < count; ++i) steps[i].has_name |= steps[i].folder == last_synced;
  return syscall(SYS_fsync, file);
}
int rename(const char *from, const char *to) {
  if (!strstr(to, getenv("KILL_IN"))) return renameat(AT_FDCWD, from, AT_FDCWD, to);
  steps[count].path = strdup(to);
  steps[count].folder = inode(dirname(strdup(to)));
  steps[count].has_data = inode(from) == last_synced;
  sprintf(steps[count].former, "%s.%d.%d", getenv("KILL_STEPS"), getpid(), count);
  if (link(to, steps[count].former) || renameat(AT_FDCWD, from, AT_FDCWD, to)) abort();
  if (++count < atoi(getenv("KILL_AT"))) return 0;
  for (int i = count - 1; i >= 0; --i) {
    if (!steps[i].has_data && truncate(steps[i].path, 0)) abort();
    if (!steps[i].has_name && i < count - 1) renameat(AT_FDCWD, steps[i].former, AT_FDCWD, steps[i].path);
  }
  return raise(SIGKILL);
}
"""


def renewal_status(server, certificate):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    body = urllib.parse.urlencode({'certificate': certificate.read_text()}).encode()
    try:
        with opener.open(f'https://127.0.0.1:{server.port}/v1/renew', body, TIMEOUT) as answer:
            return answer.status
    except urllib.error.HTTPError as refusal:
        return refusal.code


class Replacement(Case):
    def setUp(self):
        super().setUp()
        self.first, self.root = self.first_server(gateway=True), self.dir / 'root'
        (self.root / 'var/lib').mkdir(parents=True)
        (self.root / 'var/lib/edgelog-enrol').symlink_to(self.first.home)
        self.file, self.old = self.dir / 'new.backup', shutil.copytree(self.first.home, self.dir / 'old')

    def edgelog(self, *words, code=0, environment=None):
        done = subprocess.run(
            [options.bin / 'edgelog', *words, '--brokers', BROKERS],
            capture_output=True,
            text=True,
            env={**os.environ, **(environment or {})},
            stdin=subprocess.DEVNULL,
            timeout=300,
        )
        self.assertIn(code, (None, done.returncode), done.stdout + done.stderr)
        return done.stdout + done.stderr

    def replace(self, *flags, **more):
        return self.edgelog('agent', 'replace-ca', '--root', self.root, '--backup', self.file, '--yes', *flags, **more)

    def running_site(self, name, *flags):
        site = self.site(self.first, name)
        site.agent.command += flags
        site.send()
        wait_until(lambda: f'trust name={name}&' in (self.first.home / 'register').read_text(), 'it has reported', TIMEOUT)
        return site

    def states(self):
        return {row['agent']: row.get('ca') for row in map(json.loads, self.first.run('list', '--json').splitlines())}

    def restart_and_await_move(self, site):
        """A start saves the minute that a running agent waits."""
        site.stop()
        site.send()
        wait_until(lambda: self.states()[site.data.name] == 'moved', 'the site has moved', TIMEOUT)

    def issue(self, name, serial='77'):
        """Returns the files for a Session, with a new key that the old CA has certified."""
        issuer = self.old / 'ca.pem', self.old / 'ca.key'
        key, certificate = self.dir / f'{name}.key', self.dir / f'{name}.pem'
        openssl(
            'req',
            '-x509',
            '-config',
            '/dev/null',
            '-newkey',
            'ec',
            '-pkeyopt',
            'ec_paramgen_curve:P-256',
            '-nodes',
            '-subj',
            f'/CN={name}',
            '-CA',
            issuer[0],
            '-CAkey',
            issuer[1],
            '-set_serial',
            f'0x{serial}',
            '-addext',
            'extendedKeyUsage=clientAuth',
            '-keyout',
            key,
            '-out',
            certificate,
        )
        return [self.first.home / 'ca.pem', certificate, key]

    def killing(self, step, within, source=KILLER):
        library, steps = self.dir / 'killer.so', write_text(self.dir / 'steps', '')
        steps.chmod(0o666)
        if not library.exists():
            subprocess.run(['cc', '-shared', '-fPIC', '-o', library, '-x', 'c', '-'], input=source, text=True, check=True)
        return {
            'LD_PRELOAD': str(library),
            'KILL_AT': str(step),
            'KILL_IN': within,
            'KILL_STEPS': str(steps),
            'ASAN_OPTIONS': harness.ASAN_WITH_PRELOAD,
        }


class OneServer(Replacement):
    def test_a_site_moves_nobody_is_stranded_unasked_and_the_old_key_opens_nothing(self):
        site, silent = self.running_site('ams'), self.site(self.first, 'silent')
        invitation, joining = self.first.run('invite', 'late', '--code-only'), self.first.run('invite-server')
        self.assertEqual(renewal_status(self.first, self.issue('stray', '78')[1]), 200)
        session = Session(self.first, self.issue('unknown'))
        self.assertRegex(self.replace(code=2), '(?s)CANNOT FOLLOW.*  silent.*FORGED.*  stray.*invitation.*  late.*--leave-behind')
        self.file.write_text('not a backup')
        self.assertIn('the CA stays', self.replace('--leave-behind', code=1))
        self.assertTrue(session.is_open())
        self.file.unlink()
        self.first.run('revoke', 'stray')
        former_key = (self.first.files / 'server.key').read_text()

        self.replace('--leave-behind')
        self.assertFalse(session.is_open())
        self.assertNotEqual((self.first.files / 'server.key').read_text(), former_key)
        self.restart_and_await_move(site)
        self.assertEqual(self.states(), {'ams': 'moved', 'silent': 'unknown', 'stray': None, 'late': None})
        self.assertEqual(site.files[0].read_text(), (self.first.home / 'ca.pem').read_text())
        serial = openssl('x509', '-in', site.files[1], '-noout', '-serial').strip().partition('=')[2]
        for files in self.issue('ams', serial), self.issue('new'):
            self.assertFalse(Session(self.first, files).accepted)
            self.assertEqual(renewal_status(self.first, files[1]), 421)
        self.assertEqual(renewal_status(self.first, self.dir / 'stray.pem'), 403)
        second = self.server(2)
        self.assertIn('unknown code', second.attempt('join', joining, '--host', '127.0.0.1', *second.place()).stderr)
        Site(self, 'late').enrol(invitation)
        self.restart_and_await_move(silent)

    def test_a_backup_that_lacks_only_the_lake_does_not_stop_it(self):
        write_text(self.root / 'etc/edgelog/connect.toml', '[lake.unfinished')
        self.assertRegex(
            self.replace(), "(?s)lake's copy is NOT up to date.*has a new CA.*Copy .* to another machine.*back up again"
        )
        self.assertNotEqual((self.first.home / 'ca.key').read_text(), (self.old / 'ca.key').read_text())

    def test_a_restore_has_the_new_key_and_keeps_it(self):
        earlier, spare = self.dir / 'earlier.backup', self.dir / 'spare'
        self.edgelog('backup', earlier, '--root', self.root)
        self.first.run('invite', 'since')
        self.replace()
        for file in self.file, earlier:
            report = self.edgelog('restore', file, '--root', spare, '--yes')
            for name in 'ca.key', 'register':
                self.assertEqual((spare / 'var/lib/edgelog-enrol' / name).read_text(), (self.first.home / name).read_text())
        self.assertIn("is newer than the backup's", report)


@pytest.mark.full
class Long(Replacement):
    def test_a_moved_site_refuses_a_service_with_the_old_key(self):
        site = self.running_site('ams')
        self.replace()
        self.restart_and_await_move(site)
        self.first.stop()
        (self.first.home / 'ca.key').write_text((self.old / 'ca.key').read_text())
        (self.first.home / 'ca.pem').write_text((self.old / 'ca.pem').read_text())
        for step in 'prepare', 'switch':  # The old key signs a rival.
            self.first.run('ca-step', step)
        self.first.start(gateway=False)
        site.stop()
        site.agent.start()
        wait_until(lambda: "certificate is another's" in get(f'{site.admin}/readyz')[1], 'the site refuses', TIMEOUT)

    def test_kills_of_the_command_and_of_a_site_at_each_step_strand_nobody(self):
        site = self.running_site('ams')
        for step in itertools.count(1):
            site.stop()
            if 'has a new CA' in self.replace(code=None, environment=self.killing(step, '/')):
                break
            site.send()
            self.replace()
            self.assertIn(f'edgelog CA {step + 1}', openssl('x509', '-in', self.first.home / 'ca.pem', '-noout', '-subject'))
            self.restart_and_await_move(site)
        self.assertGreater(step, 4)
        self.interrupt_each_step(site, KILLER)

    def test_a_power_cut_after_each_step_of_a_site_strands_nobody(self):
        self.interrupt_each_step(self.running_site('ams'), POWER_CUT)

    def interrupt_each_step(self, site, source):
        for step in 1, 2:
            site.stop()
            self.replace()
            killed = subprocess.Popen(
                site.agent.command,
                env={**os.environ, **self.killing(step, '/enrolment/', source)},
                stdin=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
            )
            self.addCleanup(killed.stdin.close)
            self.addCleanup(killed.kill)
            self.assertEqual(killed.wait(TIMEOUT), -9)
            self.restart_and_await_move(site)

    def test_three_servers(self):
        others = [self.server(n).set_up('join', self.first.run('invite-server'), '--host', '127.0.0.1').start() for n in (2, 3)]
        site = self.running_site('ams')
        others[1].service.stop()
        self.assertIn('All servers must run', self.replace(code=1))
        others[1].service.start()
        wait_until(lambda: self.first.attempt('ca-step', 'survey').returncode == 0, 'all servers run', TIMEOUT)
        codes = re.findall(r'follow-ca (\S+)', self.replace(code=3))
        site.send()
        self.assertIn('with the same CA', others[0].attempt('ca-step', 'survey').stderr)
        for other, code in zip(others, codes, strict=True):
            for _ in range(2):
                other.run('follow-ca', code)
        self.restart_and_await_move(site)
        site.stop()
        for other in others:
            wait_until(lambda other=other: 'moved' in other.run('list'), 'the registers agree', TIMEOUT)
            self.assertTrue(Session(other, site.files).accepted)
            self.assertFalse(Session(other, self.issue('new')).accepted)

    def feed(self, sites, stop):
        for n in itertools.count():
            if stop.wait(1):
                return n
            for site in sites:
                site.agent.write({'stream': 'meters', 'device': 'main', 'count': n})
        return 0

    def apply_bundle(self, name, code):
        write_text(self.dir / 'fleet/sites.csv', f'agent,bundle\n{name},offices\n')
        write_text(self.dir / 'fleet/offices/bundle.toml', '[stream.doors]\npriority = 7\n')
        self.edgelog('fleet', 'apply', self.dir / 'fleet', '--dir', self.first.home, '--trial', '1s', '--allow-idle', code=code)

    def await_bundle(self, name):
        wait_until(
            lambda: 'priority = 7' in self.edgelog('agent', 'settings', name, '--dir', self.first.home, code=None),
            f'{name} runs its bundle',
            TIMEOUT,
        )

    def test_a_new_machine_gets_the_settings_from_before_the_replacement(self):
        managed = '--config', str(write_text(self.dir / 'agent.toml', '[manage]\nenabled = true\n'))
        site = self.running_site('ams', *managed)
        self.apply_bundle('ams', 0)
        self.replace()
        self.restart_and_await_move(site)
        self.await_bundle('ams')
        site.stop()
        self.assertNotIn('ignored order', site.agent.log.read_text())
        spare = self.site(self.first, 'ams', '--replace', folder='spare')
        spare.agent.command += managed
        spare.send()
        wait_until(lambda: re.search('ignored order|bundle offices', spare.agent.log.read_text()), 'the order came', TIMEOUT)
        self.assertNotIn('ignored order', spare.agent.log.read_text())
        self.await_bundle('ams')

    def restart_service(self, command):
        self.first.service.stop()
        self.first.service.command = command
        self.first.service.start()
        wait_until(lambda: port_answers(self.first.port), 'the service runs', TIMEOUT)

    def test_a_site_returns_after_two_replacements_with_an_expired_certificate_and_its_clock_at_1970(self):
        site, usual = self.site(self.first, 'ams'), self.first.service.command
        self.restart_service([*usual, '--lifetime', '5s'])
        site.agent.start()
        wait_until(lambda: expiry(site.files[1]) < time.time() + 10, 'it has a short certificate', TIMEOUT)
        site.stop()
        self.restart_service(usual)
        self.replace()
        self.replace()
        wait_until(lambda: time.time() > expiry(site.files[1]) + 1, 'the certificate expires', TIMEOUT)
        self.restart_and_await_move(Site(self, 'ams', self.shifted(60 - time.time())))

    def test_ten_sites_under_traffic_through_two_replacements(self):
        managed = write_text(self.dir / 'agent.toml', '[manage]\nenabled = true\n')
        away, revoked, *online = (self.running_site(f's{n}', '--config', str(managed)) for n in range(10))
        self.apply_bundle('s2', 0)
        away.agent.stop()
        self.first.run('revoke', 's1')
        wait_until(lambda: 's0' in self.edgelog('agent', 'list', '--show', 'offline', '--names'), 's0 is offline', TIMEOUT)
        self.apply_bundle('s0', 3)
        stop = threading.Event()
        feeding = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(self.feed, online, stop)
        self.addCleanup(stop.set)
        for device in 'first', 'second':
            self.assertIn('signed 2 orders', self.replace())
            began = time.monotonic()
            for site in online:
                site.agent.write({'stream': 'alarms', 'device': device, 'smoke': True})
            while self.edgelog('consume', 'alarms', code=None).count(f'/{device}') < len(online):
                self.assertLess(time.monotonic() - began, 900, 'the test hangs')
                time.sleep(2)
            print(f'The last of {len(online)} smoke alarms took {time.monotonic() - began:.0f} s.')
            wait_until(lambda: list(self.states().values()) == ['waiting', None] + ['moved'] * 8, 'all have moved', TIMEOUT)
        stop.set()
        wanted = sorted((site.data.name, str(n)) for site in online for n in range(feeding.result()))

        def stored():
            return sorted(re.findall(r'(s\d)/main.*"count":(\d+)', self.edgelog('consume', 'meters', '--from', 'start')))

        wait_until(lambda: len(stored()) >= len(wanted), 'the log has all events', TIMEOUT)
        self.assertEqual(stored(), wanted)
        print(f'{len(wanted)} events: lost 0, duplicated 0.')
        self.await_bundle('s2')
        for site in away, online[0]:
            self.restart_and_await_move(site)
            self.await_bundle(site.data.name)
        self.assertEqual(renewal_status(self.first, revoked.files[1]), 403)
        self.assertFalse(Session(self.first, [away.files[0], *revoked.files[1:]]).accepted)
