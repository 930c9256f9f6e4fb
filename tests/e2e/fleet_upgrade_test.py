"""Real agents under traffic, upgraded from the server: `./run e2e upgrade [--log apache-kafka]`.

Twenty sites (or $EDGELOG_SITES) get versions that crash, hang, deliver nothing or are forged, and go on with the one they
have. Then they get a good one, while sites are killed at each step, and so are the gateway and the command. An old
version cannot be replayed. Every event arrives once, and a killed site needs nothing but its service's restart.
The other classes have few sites. `./run e2e upgrade Choice` shows what the command says and pays for, `Mistakes` a bad
version that is repeated, skipped and withdrawn, and `Repair` a version that could not upgrade again, and damaged files.
`Late` has versions that crash after their trial or map nothing, `Withdrawn` withdraws one at each step, and `Outage`
loses the gateway during a trial. `Thin` upgrades over 2 KB/s.
`Copies` puts back a log that lacks a withdrawal.
"""

import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import time

import pytest
from procs import port_answers, say

from tests.cli.managed_world import TIMEOUT, mapping
from tests.e2e.fleet_upgrade_world import GOOD, INSTALLED, UpgradeWorld
from tests.e2e.logs import AHEAD
from tests.e2e.upgrade_estate import ProxyLink
from tests.support import harness
from tests.support.archives import make_key

pytestmark = [pytest.mark.full, pytest.mark.again('apache_kafka', '--log', 'apache-kafka')]

SITES = int(os.environ.get('EDGELOG_SITES', '20'))
STEPS = ['idle', 'order', 'download', 'unpacking', 'offer', 'trial', 'passed', 'applied']


def step_of(site, since_ns):
    """How far the site's files have come with the good version."""
    folder = site.data / 'upgrade'
    state = (folder / 'state').read_text() if (folder / 'state').exists() else ''
    if GOOD in state:
        phase = json.loads(state)['phase']
        return phase if phase in STEPS else 'trial'
    for name in ('offer', 'unpacking', 'download', 'order'):
        try:
            if (folder / name).stat().st_mtime_ns > since_ns:
                return name
        except FileNotFoundError:
            continue
    return 'idle'


def signature_of(archive):
    return archive.with_name(archive.name + '.sig')


class Twenty(UpgradeWorld):
    def a_bad_version_stops_at_its_first_site(self, archive, outcome):
        output = self.upgrade(1, archive, '--yes')
        self.assertRegex(output, f'site-01: {outcome}')
        self.assertIn(f'{SITES - 1} not sent', output)
        self.assertEqual(list(self.orders()), ['site-01'])
        listed = re.compile(f'site-01.*\t{INSTALLED}\t.*upgrade to [0-9.]+ {outcome}')
        self.until(lambda: listed.search(self.edgelog('agent', 'list').stdout), 'the list shows the failure')
        self.until(self.has_alert, 'there is an alert')

    def forged_release(self):
        """Its signature is by another key, but names the right one, so only a site can tell."""
        archive = self.release('10.4.0', f'touch {self.sites[0].data}/forged', make_key(self.folder, 'forger'))
        trusted = self.statuses()['site-01']['key']
        signature_of(archive).write_text(re.sub('"key":"[0-9a-f]+"', f'"key":"{trusted}"', signature_of(archive).read_text()))
        return archive

    def assert_refused(self, site, signed_order, reason):
        self.write_site_record(f'upgrade/{site.name}', signed_order)
        received = hashlib.sha256(signed_order.encode()).hexdigest()[:12]

        def refusal():
            status = site.report()['upgrade']
            return status.get('received') == received and status.get('state') == 'refused' and status['reason']

        self.assertRegex(harness.until(refusal, f'{site.name} refuses the order', TIMEOUT), reason)

    def order_by_server(self, site, archive):
        """What somebody with the server's key can make: a true release, with the download of the last order."""
        last = json.loads(self.orders()[site.name].partition('\n')[2])
        return self.signed_by_server(last | {'serial': last['serial'] + 1, 'release': signature_of(archive).read_text().strip()})

    def cut_power(self, plan, since_ns, done):
        """Kills each site once it has reached its next step. A step that passes unseen is told by what follows it."""
        deadline = time.monotonic() + 5 * TIMEOUT
        while plan and not done():
            self.assertLess(time.monotonic(), deadline, f'steps not reached: {[(site.name, step) for site, step in plan]}')
            for site, step in list(plan):
                if STEPS.index(step_of(site, since_ns)) >= STEPS.index(step):
                    site.process.kill()
                    say(f'{site.name}: killed for the step {step}, at the step {step_of(site, since_ns)}')
                    site.process.start()
                    plan.remove((site, step))
                    break
            time.sleep(0.005)

    def a_good_version_reaches_all(self, archive):
        *online, away = self.sites
        away.process.stop()
        self.until(lambda: not self.is_online(away.name), f'{away.name} is offline')
        plan = [(online[-1 - number % len(online)], step) for number, step in enumerate(STEPS[1:])]
        since_ns, sent = time.time_ns(), self.bytes_sent()
        # The trial is also the time for a start, and the last wave starts on one machine.
        command = self.begin_upgrade(archive, self.installed, '--yes', trial='30s')
        self.cut_power(plan, since_ns, lambda: self.bytes_sent() > sent or not command.running())
        self.assertTrue(command.running(), command.tail())
        for process in (command, self.server.gateway):
            process.kill()
            process.start()
        self.cut_power(plan, since_ns, lambda: not command.running() and command.child.returncode != 3)
        self.assertIn('queued', self.end_upgrade(command, 3))
        away.process.start()
        self.await_version(GOOD, self.sites)
        self.assertIn(f'in all: {SITES} unchanged', self.upgrade(0, archive))
        self.assertFalse(self.has_alert())
        self.until(
            lambda: (
                {json.loads(row)['software'] for row in self.edgelog('agent', 'list', '--json').stdout.splitlines()} == {GOOD}
            ),
            'the list shows the new version',
        )

    def test_no_version_and_no_kill_loses_an_event_or_a_site(self):
        for number in range(1, SITES + 1):
            self.add_site(f'site-{number:02}', portable=number % 2 == 1)
        first, good = self.sites[0], self.good_release()
        deaf = (
            f'sed "s/^port = .*/port = {self.next_port()}/" "$2" >{first.data}/deaf.toml\n'
            f'EDGELOG_ARCHIVE=${{0%/bin/*}} exec {self.program} --config {first.data}/deaf.toml'
        )
        with self.start_traffic() as traffic:
            self.await_events('doors', SITES)
            for version, script, outcome in (
                ('10.1.0', 'kill -SEGV $$', 'reverted: it .*(signal|crash)'),
                ('10.2.0', 'exec sleep 999', 'reverted: it hung'),
                ('10.3.0', deaf, 'reverted: it did not deliver'),
            ):
                self.a_bad_version_stops_at_its_first_site(self.release(version, script), outcome)
            self.a_bad_version_stops_at_its_first_site(self.forged_release(), 'refused: the release key .* has not signed')
            self.assert_refused(first, self.order_by_server(first, good), 'files that were signed')
            self.assertFalse((first.data / 'forged').exists())
            old_order = self.orders()[first.name]
            self.a_good_version_reaches_all(good)
            self.assertIn(f'in all: {SITES} skipped', self.upgrade(1, self.installed, '--yes'))
            self.assert_refused(first, self.order_by_server(first, self.installed), 'not newer')
            self.assert_refused(first, old_order, 'has had a newer order')
            self.await_version(GOOD, self.sites)
        self.assert_each_event_once(traffic)


class Choice(UpgradeWorld):
    def test_the_command_says_who_cannot_take_it_and_what_the_others_pay(self):
        make_key(self.folder, 'other')
        metered = self.add_site('a1', settings='link = "metered"\n')
        self.add_site('a2', key=None)
        self.add_site('a3', key='other')
        good = self.good_release()
        with self.start_traffic() as traffic:
            output = self.upgrade(1, good, '--dry-run')
            self.assertRegex(output, 'a2: skipped: it has not consented(.|\n)*a3: skipped: it trusts the key')
            self.assertRegex(output, '1 metered site will pay for [0-9.]+ MiB(.|\n)*also give the archives of 10.0.0')
            self.assertIn('add --yes', self.upgrade(2, good, '--agent', 'a1'))
            self.upgrade(2, good, '--label', 'region=north', '--yes')
            self.assertEqual((self.orders(), self.downloads()), ({}, {}))

            output = self.upgrade(1, good, self.installed, '--yes')
            self.assertRegex(output, f'difference to {INSTALLED}: 19[5-9](.|\n)*in all: 1 applied, 2 skipped')
            difference = next(entry['bytes'] for entry in self.downloads().values() if entry['base'])
            self.assertLess(self.bytes_sent(), 2 * difference)

            # The log has the version that the site now runs, so the next difference needs no older archive.
            newer = self.release('12.0.0', (self.folder / f'source-{GOOD}/edgelog-agent').read_bytes())
            metered.process.stop()
            self.until(lambda: not self.is_online('a1'), 'a1 is offline')
            self.assertIn('1 not sent', self.upgrade(1, newer, '--agent', 'a1', '--yes'))
            self.assertIn(f'difference to {GOOD}', self.upgrade(3, newer, '--agent', 'a1', '--yes', '--allow-idle'))
            self.assertRegex(self.upgrade(1, good, '--agent', 'a1'), '(?s)withdrew 1 open order.*in all: 1 silent')
            self.assertIn('in all: 1 offline', self.upgrade(3, good, '--agent', 'a1', '--skip-failed'))
            self.assertEqual(self.orders(), {})

            self.upgrade(3, newer, '--agent', 'a1', '--yes', '--allow-idle')
            order = self.orders()
            self.assertEqual(self.edgelog('topic', 'delete', 'edgelog.releases', '--yes').returncode, 0)
            self.upgrade(3, newer, good, '--agent', 'a1', '--yes')
            self.assertEqual(self.orders(), order)
            metered.process.start()
            self.await_version('12.0.0', [metered])
        self.assert_each_event_once(traffic)


class Mistakes(UpgradeWorld):
    def test_a_bad_version_spreads_by_no_repeat_and_can_be_withdrawn(self):
        first, second = self.add_site('a1'), self.add_site('a2')
        bad = self.release('10.1.0', 'exit 1')
        with self.start_traffic() as traffic:
            for _ in range(2):
                self.assertRegex(self.upgrade(1, bad, '--yes'), 'a1: reverted(.|\n)*1 not sent')
                self.assertEqual(list(self.orders()), ['a1'])
                self.until(lambda: self.is_online('a1'), 'a1 is online')
            first.process.stop()
            self.until(lambda: not self.is_online('a1'), 'a1 is offline')
            self.assertIn('have failed and are offline', self.upgrade(1, bad, '--yes'))
            self.assertEqual(list(self.orders()), ['a1'])
            first.start()
            self.assertRegex(self.upgrade(1, bad, '--yes', '--skip-failed'), 'a1: skipped(.|\n)*a2: reverted')

            self.assertIn('2 planned', self.upgrade(3, '--withdraw', '--dry-run'))
            self.assertIn('add --yes', self.upgrade(2, '--withdraw'))
            self.assertTrue(self.has_alert())
            self.assertIn('2 withdrawn', self.upgrade(0, '--withdraw', '--yes'))
            self.assertEqual(self.orders(), {})
            self.assertFalse(self.has_alert())

            # Without its blocks the download cannot end, so the withdrawal finds it open.
            second.process.stop()
            self.until(lambda: not self.is_online('a2'), 'a2 is offline')
            self.upgrade(3, self.release('10.2.0', 'exit 1'), '--agent', 'a2', '--yes', '--allow-idle')
            self.assertIn('upgrade to 10.2.0 is queued', self.edgelog('agent', 'list').stdout)
            for download in self.downloads():
                self.write_site_record(f'download/{download}', None)
            self.restart_gateway()  # A running one may know the download for another second.
            second.process.start()
            self.until(lambda: self.statuses()['a2']['state'] == 'waiting', 'a2 waits for its download')
            self.assertIn('1 withdrawn', self.upgrade(0, '--withdraw', '--yes'))
            self.assertIn('upgrade to 10.2.0 was withdrawn', self.edgelog('agent', 'list').stdout)
            second.process.stop()  # after a start it asks at once
            second.process.start()
            self.until(lambda: self.statuses()['a2']['state'] == 'refused', 'a2 has learnt of the withdrawal')
            self.assertFalse(self.has_alert())
        self.assert_each_event_once(traffic)

    def test_a_command_that_fails_leaves_the_orders_of_a_newer_one(self):
        self.add_site('a1').await_report()
        away = self.add_site('a2')
        away.await_report()
        away.process.stop()
        self.until(lambda: not self.is_online('a2'), 'a2 is offline')
        bad, corrected = self.release('10.1.0', 'sleep 5; exit 1'), self.release('10.1.1', 'exit 1')
        signature_of(bad).write_text('\ufeff' + signature_of(bad).read_text(), newline='\r\n')  # as Notepad saves it
        command = self.begin_upgrade(bad, '--yes')
        self.until(self.orders, 'a1 has its order')
        command.signal(signal.SIGSTOP)
        self.upgrade(3, corrected, '--agent', 'a2', '--yes', '--allow-idle')
        command.signal(signal.SIGCONT)
        self.end_upgrade(command, 1)
        self.assertEqual(self.statuses()['a1']['state'], 'reverted')
        self.assertEqual(sorted(self.orders()), ['a1', 'a2'])


class Repair(UpgradeWorld):
    def test_a_site_stays_within_reach_of_the_next_upgrade(self):
        site = self.add_site('a1')
        other_ca = self.folder / 'other-ca.pem'
        subprocess.run(
            ['openssl', 'req', '-x509', '-key', make_key(self.folder, 'other'), '-subj', '/CN=other', '-out', other_ca],
            check=True,
        )
        takes_no_orders = self.release(
            '10.1.0', f'EDGELOG_ARCHIVE=${{0%/bin/*}} exec {self.program} "$@" --manage-ca-file {other_ca}'
        )
        good = self.good_release()
        with self.start_traffic() as traffic:
            self.assertRegex(self.upgrade(1, takes_no_orders, '--yes'), 'a1: reverted: .*could not rehearse an upgrade')
            self.until(lambda: self.is_online('a1'), 'a1 is online')
            self.assertIn('1 applied', self.upgrade(0, good, self.installed, '--yes'))
            self.until(lambda: self.statuses()['a1']['state'] == 'applied', 'the version is applied')
            site.process.stop()
            shutil.rmtree(site.data / 'upgrade')
            site.start()
            self.until(lambda: self.statuses()['a1'].get('received'), 'a1 has answered its order again')
            self.assertEqual(site.report()['version'], GOOD)
            self.assertFalse(self.has_alert())
        self.assert_each_event_once(traffic)


class ThinLink(ProxyLink):
    """Carries 2,000 bytes a second, in both directions together."""

    def _forward(self, peer):
        try:
            if data := peer.recv(500):
                time.sleep(len(data) / 2000)
                self._peers[peer].sendall(data)
                return
        except OSError:
            pass
        self._drop(peer)


class Thin(UpgradeWorld):
    def test_a_version_passes_on_a_thin_link_and_stays_without_any(self):
        link = ThinLink(0)
        self.addCleanup(link.close)
        site = self.add_site('a1', settings=f'[uplink]\nproxy = "http://127.0.0.1:{link.port}"\n')
        good = self.scripted_release(GOOD, f'# {os.urandom(20_000).hex()}')
        with self.start_traffic() as traffic:
            self.assertIn('1 applied', self.end_upgrade(self.begin_upgrade(good, self.installed, '--yes', trial='30s'), 0))
            link.cut()
            self.until(lambda: not self.is_online('a1'), 'a1 is offline')
            self.assertIn('in all: 1 silent', self.upgrade(1, good))
            run = site.report()['run']
            for _ in range(4):  # Three crashes would end the probation, but these are power cuts.
                site.process.kill()
                site.process.start()
                self.until(lambda: port_answers(int(site.admin.rpartition(':')[2])), 'a1 has started')
            link.restore()
            site.await_report(run)
            self.assertIn('in all: 1 unchanged', self.upgrade(0, good))
        self.assert_each_event_once(traffic)


# It crashes a second after the launcher has applied it, and so at each later start.
CRASHES_LATE = """ulimit -c 0; case "$EDGELOG_LAUNCH" in *'"role":"good"'*)
  (until grep -q '"applied"' "$data/upgrade/state"; do sleep 0.2; done; sleep 1; kill -SEGV $$) &
esac"""


class BadVersions(UpgradeWorld):
    def refusing_release(self, version):
        """Its mapping demands a field that no message has."""
        (self.folder / 'mistake.toml').write_text(mapping(event='has = ["absent"]'))
        return self.scripted_release(
            version, 'sed s/numbered.toml/mistake.toml/ "$2" >"$data/bad.toml"\nset -- --config "$data/bad.toml"'
        )

    def withdraw_at(self, site, archive, has_come, trial='1h'):
        command = self.begin_upgrade(archive, '--yes', trial=trial)
        self.until(has_come, 'the step has come')
        self.assertIn('1 withdrawn', self.edgelog('fleet', 'upgrade', '--withdraw', '--yes').stdout)
        (site.data / 'withdrawn').touch()
        self.assertIn('another command has changed', self.end_upgrade(command, 1))
        self.assertEqual(self.orders(), {})

    def await_refusal(self, site, version):
        def has_refused():
            report = site.report()
            status = report['upgrade']
            return report['version'] != version == status.get('version') and status.get('reason') == 'the order was withdrawn'

        self.until(has_refused, 'the site has given the version up')

    def withdraw_after_rehearsal(self, site, version):
        self.withdraw_at(site, self.scripted_release(version), (site.data / 'upgrade-spare/offer').exists)
        self.await_refusal(site, version)


class Late(BadVersions):
    def test_neither_late_crashes_nor_dead_letters_pass_the_first_wave(self):
        for name in 'a1', 'a2', 'a3':
            self.add_site(name)
        with self.start_traffic() as traffic:
            # The first wave is watched for the length of a trial, and a busy machine needs seconds to tell of a crash.
            output = self.end_upgrade(self.begin_upgrade(self.scripted_release('10.1.0', CRASHES_LATE), '--yes', trial='30s'), 1)
            self.assertRegex(output, 'in all: 2 not sent, 1 (reverted|unhealthy)')
            self.until(lambda: 'failed 3 times after its trial' in self.edgelog('status').stdout, 'there is an alert')
            self.assertEqual(list(self.orders()), ['a1'])
        self.assert_each_event_once(traffic)
        with self.start_traffic(boot=2):
            output = self.upgrade(1, self.refusing_release('10.2.0'), '--yes')
            self.assertRegex(output, '(?s)a1: reverted: .*input site: it has refused.*2 not sent')
            self.assertIn('in all: 3 applied', self.upgrade(0, self.scripted_release(GOOD), '--yes'))


class Withdrawn(BadVersions):
    """`Mistakes` withdraws during the download."""

    def test_a_version_that_is_withdrawn_at_any_step_goes_no_further(self):
        first, second = self.add_site('a1'), self.add_site('a2')
        with self.start_traffic() as traffic:
            slow = self.scripted_release('10.1.0', 'touch "$data/started"; until [ -e "$data/withdrawn" ]; do sleep 1; done')
            self.withdraw_at(first, slow, (first.data / 'started').exists)
            self.await_refusal(first, '10.1.0')
            self.withdraw_after_rehearsal(first, '10.2.0')
            self.withdraw_at(first, self.scripted_release('10.3.0'), lambda: self.statuses()['a1']['running'] == '10.3.0', '30s')
            self.assertFalse((second.data / 'upgrade/order').exists())
            self.assertIn('in all: 2 applied', self.upgrade(0, self.scripted_release(GOOD), '--yes'))
        self.assert_each_event_once(traffic)


class Copies(UpgradeWorld):
    def restart_log(self, meanwhile):
        self.log.stop()
        meanwhile()
        self.log.start()

    def test_a_log_that_may_have_lost_a_withdrawal_installs_nothing(self):
        if self.log.name != 'cloud-broker':
            self.skipTest('Apache Kafka does not notice a copy')
        site, good, copy = self.add_site('a1'), self.scripted_release(GOOD), self.folder / 'copy'
        site.await_report()

        def unpack():
            shutil.rmtree(self.log.data)
            shutil.copytree(copy, self.log.data)

        def return_to_snapshot():
            """The lock's file stays, so the broker only sees that time has passed."""
            for entry in self.log.data.iterdir():
                if entry.name != 'lock':
                    shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
            shutil.copytree(copy, self.log.data, dirs_exist_ok=True)
            library = self.folder / 'ahead.so'
            subprocess.run(['cc', '-shared', '-fPIC', '-o', library, '-x', 'c', '-', '-ldl'], input=AHEAD, text=True, check=True)
            self.log.process.environment = {'LD_PRELOAD': str(library), 'AHEAD_S': '600'}

        for go_back in unpack, return_to_snapshot:
            site.process.stop()
            self.until(lambda: not self.is_online('a1'), 'a1 is offline')
            self.upgrade(3, good, '--yes', '--allow-idle')
            shutil.rmtree(copy, ignore_errors=True)
            self.restart_log(lambda: shutil.copytree(self.log.data, copy))
            self.restart_gateway()
            self.assertIn('is queued', self.edgelog('agent', 'list').stdout)
            self.upgrade(0, '--withdraw', '--yes')
            self.server.gateway.stop()
            self.restart_log(go_back)
            run = site.report()['run']
            site.process.start()
            self.restart_gateway()
            site.await_report(run)
            self.until(lambda: f'upgrade to {GOOD} is suspended' in self.edgelog('status').stdout, 'there is an alert')
            self.assertEqual(self.orders(), {'a1': f'suspended {GOOD}'})
            self.assertFalse((site.data / 'upgrade/order').exists())
        self.assertEqual(self.log.process.log.read_text().count('was restored or moved'), 1)
        self.assertIn('1 applied', self.upgrade(0, good, '--yes', '--allow-idle'))
        self.assertFalse(self.has_alert())


class Outage(UpgradeWorld):
    def test_an_outage_repeats_the_trial(self):
        site, good = self.add_site('a1'), self.scripted_release(GOOD)
        with self.start_traffic() as traffic:
            site.process.stop()
            self.until(lambda: not self.is_online('a1'), 'a1 is offline')
            self.end_upgrade(self.begin_upgrade(good, '--yes', '--allow-idle', trial='30s'), 3)
            site.process.start()
            self.until((site.data / 'upgrade-spare/offer').exists, 'it has rehearsed')
            self.server.gateway.kill()
            self.until(lambda: 'is tried again later' in site.log(), 'it postpones the trial')
            self.server.gateway.start()
            self.await_version(GOOD, [site])
        self.assert_each_event_once(traffic)
