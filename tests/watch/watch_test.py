"""edgelog watch in front of a real log, a real mail server and a webhook."""

import csv
import io
import json
import re
import subprocess
import time
import unittest

import certificates
import pytest
from procs import get, metrics, write_text

from tests.support.alerting import MailServer, Webhook, start_watch
from tests.support.building import Sites, event, furnish, tell_health
from tests.support.world import now_ms, report, until, world

pytestmark = [pytest.mark.again('apache_kafka', '--log', 'apache-kafka'), pytest.mark.usefixtures('opened_world')]


class Case(unittest.TestCase):
    def setUp(self):
        """A new destination would be told the alerts that another test has left open."""
        if 'edgelog.alerts' in world.run('topic', 'list', '--show', 'all', '--names').stdout:
            keys = {row['key'] for row in world.rows('consume', 'edgelog.alerts')}
            world.produce('edgelog.alerts', ({'key': key} for key in keys))

    def watch(self, settings='', **more):
        watch = start_watch(world.bin, world.folder, world.log.brokers, settings, **{'alert_after': '1s', **more})
        self.addCleanup(watch.stop)
        return watch

    def status(self):
        return subprocess.run(
            [world.bin / 'edgelog', 'status'], env=world.environment, capture_output=True, text=True, check=False
        ).stdout


def titles(hook, kinds=('offline',)):
    """Without what a busy machine may add, such as a nearly full disk, or a log that fails for a second."""
    return [post['title'] for post in hook.posts if any(one['kind'] in kinds for one in post['opened'] + post['resolved'])]


class Alerts(Case):
    def test_ten_thousand_sites_send_one_message_and_one_resolve_across_a_restart(self):
        mail, hook = self.enterContext(MailServer()), self.enterContext(Webhook())
        sites = self.enterContext(Sites(*(f'building-{i:05}' for i in range(10_000))))
        settings = mail.notify_table() + hook.notify_table()
        sites.beat(online=False)
        first = self.watch(settings)
        subject, body = mail.wait_for(1)[0]
        self.assertEqual(subject, '[test] 10,000 agents offline')
        self.assertRegex(body, r'building-00019\. Began .*\s+and 9,980 more')
        until(lambda: hook.posts, 'the webhook is called')
        first.stop()
        sites.beat(online=True)
        self.watch(settings)
        until(lambda: len(hook.posts) > 1, 'the resolve arrives')
        self.assertEqual([one[0] for one in mail.wait_for(2)], [subject, '[test] Resolved: 10,000 agents offline'])
        self.assertEqual([(post['opened_count'], post['resolved_count']) for post in hook.posts], [(10_000, 0), (0, 10_000)])

    def test_a_restart_while_a_destination_is_slow_to_answer_repeats_nothing(self):
        hook, sites = self.enterContext(Webhook()), self.enterContext(Sites('ams'))
        first = self.watch(hook.notify_table())
        hook.delay = 3
        sites.beat(online=False)
        until(lambda: titles(hook), 'the webhook is called')
        first.stop()
        sites.beat(online=True)
        self.watch(hook.notify_table())
        until(lambda: 'Resolved' in titles(hook)[-1], 'the resolve arrives')
        self.assertEqual(len(titles(hook)), 2, hook.posts)

    def test_a_failing_destination_is_shown_holds_up_no_other_and_catches_up(self):
        good, bad = self.enterContext(Webhook()), self.enterContext(Webhook())
        bad.status = 500
        self.enterContext(Sites('ams')).beat(online=False)
        self.watch(good.notify_table() + bad.notify_table(), wait=False)
        until(lambda: 'status 500' in self.status(), 'the command names the failure')
        self.assertNotIn('secret-path', self.status())
        until(lambda: titles(good), 'the other destination has the alert')
        bad.status = 200
        until(lambda: 'status 500' not in self.status(), 'the failure is gone')
        until(lambda: titles(bad), 'it catches up')
        self.assertEqual([len(titles(good)), len(titles(bad))], [1, 1], (good.posts, bad.posts))

    def test_a_restored_server_sends_nothing_until_it_takes_over(self):
        hook, paused = self.enterContext(Webhook()), write_text(world.folder / 'paused', '')
        self.addCleanup(paused.unlink, missing_ok=True)
        self.enterContext(Sites('ams')).beat(online=False)
        watch = self.watch(f'ping_url = "{hook.url}"\n' + hook.notify_table())
        started = now_ms()
        until(lambda: 'paused after a restore' in get(f'{watch.url}/readyz')[1] and now_ms() > started + 2500, 'it says why')
        self.assertEqual(alert_test(hook.notify_table()).returncode, 1)
        until(lambda: 'Alarms are paused after a restore' in self.status(), 'the command reports the pause')
        self.assertIn('restore --take-over', world.run('alert', 'list', code=1).stderr)
        limit = world.run('device', 'set', 'ams/cold*', '--field', 'c', '--above', '8', code=1)
        self.assertIn('the rule is stored, but alarms are paused', limit.stderr)
        self.assertEqual((hook.posts, hook.pings), ([], 0))
        paused.unlink()
        until(lambda: titles(hook) and hook.pings, 'the alert and a ping arrive')
        until(lambda: 'after a restore' not in self.status(), 'the command no longer reports the pause')
        self.assertNotIn('after a restore', str(hook.posts))

    def test_a_paused_server_tells_every_destination_once_a_site_delivers(self):
        operator, caretaker = self.enterContext(Webhook()), self.enterContext(Webhook())
        world.topic('edgelog.fleet')
        world.produce('edgelog.fleet', [report('ams', seen=now_ms() - 5000)])  # as a backup has it
        paused = write_text(world.folder / 'paused', '')
        self.addCleanup(paused.unlink, missing_ok=True)
        watch = self.watch(operator.notify_table() + caretaker.notify_table() + 'level = "alarm"\nlabels = { site = "ams" }\n')
        until(lambda: 'Alarms are paused after a restore' in self.status(), 'it has surveyed the rehearsal')
        self.assertEqual((metrics(watch.url)['edgelog_watch_messages_total'], operator.posts), (0, []))
        self.enterContext(Sites('ams'))
        until(lambda: operator.posts and caretaker.posts, 'both are told')
        paused.unlink()
        until(lambda: len(caretaker.posts) > 1, 'the end is told')
        told = ['Alarms are paused after a restore', 'Resolved: Alarms are paused after a restore']
        self.assertEqual(titles(caretaker, ['paused']), told)


@pytest.mark.full
class Failures(Case):
    def test_one_of_two_instances_sends_and_the_other_takes_over(self):
        hook, sites = self.enterContext(Webhook()), self.enterContext(Sites('ams'))
        active, standby = (self.watch(hook.notify_table(), name=name) for name in ('first', 'second'))
        self.assertEqual([metrics(one.url)['edgelog_watch_active'] for one in (active, standby)], [1, 0])
        sites.beat(online=False)
        until(lambda: titles(hook), 'the alert arrives')
        self.assertEqual(metrics(standby.url)['edgelog_watch_messages_total'], 0)
        mark = f'"id":{hook.posts[-1]["id"].removeprefix("alerts-")}}}'
        until(lambda: mark in world.run('consume', 'edgelog.alerts').stdout, 'it is marked')
        active.kill()
        sites.beat(online=True)
        until(lambda: len(titles(hook)) > 1, 'the resolve arrives')
        self.assertEqual(titles(hook), ['1 agent offline: ams', 'Resolved: 1 agent offline: ams'])

    def test_a_dead_log_is_told_from_memory(self):
        hook, kinds = self.enterContext(Webhook()), ('offline', 'log_down')
        self.watch(hook.notify_table(), alert_after='3s')
        world.log.kill()
        until(lambda: titles(hook, kinds), 'the alert arrives')
        world.log.start()
        until(lambda: len(titles(hook, kinds)) > 1, 'the resolve arrives')
        self.assertEqual(titles(hook, kinds), ['The log does not answer', 'Resolved: The log does not answer'])


def alert_test(settings):
    config = write_text(world.folder / 'tried.toml', settings)
    return subprocess.run(
        [world.bin / 'edgelog', 'alert', 'test', '--config', config], capture_output=True, text=True, check=False
    )


class Destinations(Case):
    def test_mail_over_tls_with_a_login(self):
        folder = world.folder / 'mail-ca'
        folder.mkdir()
        ca = certificates.make_ca(folder)
        certificates.make_server(folder, ['127.0.0.1'])
        write_text(world.folder / 'smtp.password', 'sesame\r\n')
        write_text(world.folder / 'wrong.password', 'barley\n')
        for starttls in (False, True):
            with (
                self.subTest(starttls=starttls),
                MailServer(None, folder, starttls=starttls, exchange=starttls, login=('ops@example.org', 'sesame')) as mail,
            ):
                table = f'name = "Zürich"\n{mail.notify_table()}ca_file = "{ca}"\n'
                done = alert_test(table + 'password_file = "smtp.password"\n')
                self.assertEqual((done.returncode, done.stdout), (0, 'Sent to ops@example.org\n'), done.stderr)
                self.assertEqual(mail.messages[0][0], '[Zürich] Test message')
                done = alert_test(table + 'password_file = "wrong.password"\n')
                self.assertRegex(done.stderr, 'check user and password_file')
                self.assertEqual((done.returncode, len(mail.messages)), (1, 1))
                if starttls:  # a relay on loopback that insists on TLS needs no ca_file
                    self.assertEqual(alert_test(mail.notify_table() + 'password_file = "smtp.password"\n').stderr, '')

    def test_mail_logs_in_with_a_token_from_a_command(self):
        folder = world.folder / 'token-ca'
        folder.mkdir()
        ca = certificates.make_ca(folder)
        certificates.make_server(folder, ['127.0.0.1'])
        token = 'eyJ' + 'x' * 600
        mail = self.enterContext(MailServer(None, folder, starttls=True, login=('ops@example.org', token)))

        def tried(command):
            return alert_test(f'{mail.notify_table()}ca_file = "{ca}"\ntoken_command = {json.dumps(command)}\n')

        for printed in (token, json.dumps({'access_token': token})):
            self.assertEqual(tried(f"echo '{printed}'").stderr, '')
        self.assertEqual(len(mail.messages), 2)
        self.assertRegex(tried('echo stale').stderr, 'The token has expired.*the manual.*token_command')
        self.assertIn('token_command: it ended with status 3', tried('exit 3').stderr)
        self.assertIn('got the error invalid_client', tried("""echo '{"error":"invalid_client"}'""").stderr)

    def test_a_refused_message_is_shortened_and_retry_after_is_obeyed(self):
        small, busy, mail = self.enterContext(Webhook()), self.enterContext(Webhook()), self.enterContext(MailServer())
        small.bytes_max, mail.unwanted = 2000, b'smoke=3Dtrue'
        busy.status, busy.headers = 429, {'Retry-After': '600'}
        self.enterContext(Sites('storm'))
        # They are there before it starts, so that all of them go into one message.
        world.topic('storm', [event(f'storm/{i}', now_ms(), smoke=True) for i in range(20)])
        self.addCleanup(world.run, 'topic', 'delete', 'storm', '--yes')
        self.watch(''.join(one.notify_table() + 'level = "alarm"\n' for one in (small, busy, mail)), wait=False)

        def alarms():
            return [post for post in small.posts if post['type'] == 'alarms']

        until(lambda: sum(post['opened_count'] for post in alarms()) == 20, 'the short message arrives')
        self.assertRegex(alarms()[-1]['text'], r'more alarms?: Smoke at storm\n```\nhttp')
        for words in ('storm', 'No alarm reaches 1 destination'):
            until(lambda words=words: any(words in subject for subject, _ in mail.messages), f'a mail says "{words}"')
        world.produce('storm', [event('storm/door', now_ms(), event='forced')])
        until(lambda: 'storm/door' in alarms()[-1]['title'], 'the next alarm arrives')
        self.assertEqual(alarms()[-1]['opened'][0]['key'], 'storm/door')
        until(lambda: re.search('status 429.*a pause of (10|9) min', self.status()), 'the pause is shown')
        self.assertEqual(len(busy.refused), 1)

    def test_tampering_does_not_race_a_fire_for_the_last_message_that_a_chat_takes(self):
        chat = self.enterContext(Webhook())
        chat.status, chat.headers, chat.delay = 429, {'Retry-After': '600'}, 0.5
        self.enterContext(Sites('race'))
        world.topic('race', [event('race/hall', now_ms(), smoke=True, tamper=True)])
        self.addCleanup(world.run, 'topic', 'delete', 'race', '--yes')
        self.watch(chat.notify_table() + 'format = "slack"\nlevel = "alarm"\nlabels = { site = "race" }\n', wait=False)
        until(lambda: chat.refused and 'status 429' in self.status(), 'the pause is shown')
        self.assertEqual([post['text'].splitlines()[1] for post in chat.refused], ['[test] Smoke at race/hall'])

    def test_a_pause_that_a_door_has_earned_holds_back_no_fire(self):
        chat = self.enterContext(Webhook())
        chat.status, chat.headers = 429, {'Retry-After': '600'}
        self.enterContext(Sites('pause'))
        world.topic('pause')
        self.addCleanup(world.run, 'topic', 'delete', 'pause', '--yes')
        self.watch(chat.notify_table() + 'format = "slack"\nlevel = "alarm"\nlabels = { site = "pause" }\n')
        world.produce('pause', [event('pause/door', now_ms(), event='forced')])
        until(lambda: chat.refused and 'status 429' in self.status(), 'the pause is shown')
        chat.status = 200
        world.produce('pause', [event('pause/hall', now_ms(), smoke=True)])
        until(lambda: chat.posts, 'the fire is sent')
        self.assertEqual([post['text'].splitlines()[1] for post in chat.posts], ['[test] Smoke at pause/hall'])

    def test_discord_asks_for_its_pause_in_milliseconds(self):
        discord = self.enterContext(Webhook())
        discord.status, discord.headers = 429, {'Retry-After': '2000'}
        self.enterContext(Sites('chat'))
        world.topic('chat', [event('chat/hall', now_ms(), smoke=True)])
        self.addCleanup(world.run, 'topic', 'delete', 'chat', '--yes')
        self.watch(discord.notify_table() + 'format = "discord"\nlevel = "alarm"\n', wait=False)
        until(lambda: discord.refused, 'it asks for a pause')
        discord.status = 200
        until(lambda: discord.posts, 'the alarm arrives')

    def test_a_refusal_is_shown_with_its_reason_and_without_the_secret(self):
        hook = self.enterContext(Webhook())
        hook.status, hook.reason = 400, b'{"error":"unknown field at /secret-path"}\n'
        self.assertIn('status 400 ({"error":"unknown field at /..."})', alert_test(hook.notify_table()).stderr)

    def test_a_refusal_by_teams_counts_although_its_status_is_200(self):
        hook = self.enterContext(Webhook())
        hook.reason = b'Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error 429'
        done = alert_test(hook.notify_table() + 'format = "teams"\n')
        self.assertEqual((done.returncode, done.stdout), (1, ''))
        self.assertIn('HTTP error 429', done.stderr)

    def begin_slow_mails(self):
        """Returns once the server has two mails, and has confirmed neither."""
        mail, first, second = (self.enterContext(each) for each in (MailServer(), Sites('ams'), Sites('rot')))
        watch = self.watch(mail.notify_table(), name=f'watch-{mail.port}')  # with a log of its own
        mail.answers.clear()
        for sites, name in (first, 'ams'), (second, 'rot'):
            sites.beat(online=False)
            until(lambda name=name: self.mentions(mail, name), f'the mail about {name} arrives')
        return mail, watch

    def mentions(self, mail, name):
        return sum(bool(re.search(rf'\b{name}\b', body)) for _, body in mail.messages)

    @pytest.mark.full
    def test_a_slow_mail_server_gets_each_mail_once(self):
        mail, watch = self.begin_slow_mails()
        time.sleep(25)  # longer than the timeout before the mail's content
        mail.answers.set()
        until(lambda: watch.log.read_text().count('sent to') >= 2, 'both are confirmed')
        self.assertEqual([self.mentions(mail, name) for name in ('ams', 'rot')], [1, 1])
        self.assertNotIn('cannot send', watch.log.read_text())

    @pytest.mark.full
    def test_a_mail_server_that_is_slow_to_greet_gets_the_mail(self):
        mail, sites = self.enterContext(MailServer()), self.enterContext(Sites('late'))
        mail.greets_after = 22  # longer than the first try waits
        watch = self.watch(mail.notify_table())
        sites.beat(online=False)
        mail.wait_for(1)
        self.assertNotIn('cannot send', watch.log.read_text())

    def test_an_unconfirmed_mail_delays_no_other_and_is_sent_again(self):
        mail, watch = self.begin_slow_mails()
        mail.answer = '451 4.3.0 Try again'
        mail.answers.set()
        until(lambda: 'Try again' in watch.log.read_text(), 'the refusal is noticed')
        mail.answer = '250 OK'
        until(lambda: min(self.mentions(mail, name) for name in ('ams', 'rot')) > 1, 'both are repeated')

    def test_a_topic_of_settings_that_is_not_compacted_is_mended(self):
        topics = [f'edgelog.{name}' for name in ('devices', 'undone', 'sites', 'pipeline', 'workers', 'connect.erasures')]
        for topic in topics:
            world.run('topic', 'create', topic, '--partitions', 1, '--if-absent')
            world.run('topic', 'set', topic, 'cleanup.policy=delete', '--yes')
        self.watch()
        for topic in topics:
            until(lambda topic=topic: '"compact"' in world.run('topic', 'describe', topic, '--json').stdout, f'{topic} is mended')

    def test_a_closed_mailbox_silences_no_other_and_is_shown(self):
        mail, sites = self.enterContext(MailServer()), self.enterContext(Sites('far'))
        table = mail.notify_table().replace('["ops', '["gone@example.org", "ops')
        done = alert_test(table)
        self.assertEqual((done.returncode, done.stdout), (1, 'Sent to ops@example.org\n'), done.stderr)
        self.assertIn('refuses mail for gone@example.org ("550 5.1.1 No such mailbox")', done.stderr)
        self.assertEqual([envelope.rcpt_tos for envelope in mail.envelopes], [['ops@example.org']])
        self.assertIn('cannot send', alert_test(mail.notify_table().replace('ops@', 'gone@')).stderr)
        sites.beat(online=False)
        self.watch(table)
        until(lambda: 'refuses mail for gone@example.org' in self.status(), 'the status shows it')
        until(lambda: any('gone@example.org' in body for _, body in mail.messages), 'the others are told of it')

    def test_a_webhook_gets_its_token(self):
        hook = self.enterContext(Webhook())
        write_text(world.folder / 'hook.url', hook.url)
        write_text(world.folder / 'hook.token', 'abc')
        self.assertEqual(alert_test('[[notify]]\nurl_file = "hook.url"\npassword_file = "hook.token"\n').returncode, 0)
        self.assertEqual((hook.posts[0]['type'], hook.authorization), ('test', 'Bearer abc'))

    def test_mistakes_are_refused_with_their_line(self):
        for table, cause in {
            '': 'there is no destination',
            '[[notify]]\nurl = "file:///dev/null"\n': r'toml:2: notify\[0\].url: expected a URL that begins',
            '[[notify]]\nurl = "smtp://127.0.0.1:1"\n': r'to: expected a list of plain addresses',
            '[[notify]]\nurl = "smtp://127.0.0.1:1"\nto = ["a@b\\r\\nBcc: c"]\n': r'toml:3: .*to: expected',
            '[[notify]]\nurl = "http://127.0.0.1:1"\npassword_file = "absent"\n': r'toml:3: .*password_file: expected',
            '[[notify]]\nurl = "http://127.0.0.1:1"\nformat = "irc"\n': r'toml:3: .*format: expected.*ntfy',
            '[[notify]]\nurl = "http://127.0.0.1:1"\nlabels = ["north"]\n': r'toml:3: .*labels: expected',
            '[[notify]]\nurl = "http://127.0.0.1:1"\npassword = "x"\n': r'toml:3: .*password',
        }.items():
            done = alert_test(table)
            self.assertRegex(done.stderr, cause)
            self.assertEqual(done.returncode, 2)


class Health(Case):
    def test_reasons_versions_and_labels_reach_the_commands(self):
        self.enterContext(Sites('unwell', 'well', 'older'))
        tell_health('unwell', 'connection refused\x1b[2J')
        tell_health('well')
        self.assertIn('Trouble at 1 agent: unwell (input site: connection refused\\x1b[2J)', self.status())
        self.assertIn('Versions  0.4.0 on 3', self.status())
        self.assertEqual(
            {row['name']: row['health'] for row in world.rows('agent', 'list')},
            {'unwell': 'unwell', 'well': 'ok', 'older': 'unknown'},
        )
        self.assertEqual(world.run('agent', 'list', '--label', 'region=west', '--names').stdout, 'unwell\nwell\n')
        self.assertEqual(world.run('agent', 'list', '--label', 'region=west', '--label', 'region=east', '--names').stdout, '')
        self.assertIn('there are region', world.run('agent', 'list', '--label', 'regoin=west', code=2).stderr)


class Devices(Case):
    def states(self):
        done = subprocess.run(
            [world.bin / 'edgelog', 'device', 'list', '--json'],
            env=world.environment,
            text=True,
            capture_output=True,
            check=False,
        )
        return {row['key']: row['state'] for row in map(json.loads, done.stdout.splitlines())}

    def test_a_building_from_its_first_events_to_a_forgotten_device(self):
        for site in {key.partition('/')[0] for key in self.states()}:  # Other tests leave their devices listed.
            world.run('device', 'forget', f'{site}/', '--yes')
        hook, sites = self.enterContext(Webhook()), self.enterContext(Sites('ams'))
        first = self.watch()  # without the webhook, whose only digest of the day must not come too early
        furnish('ams')
        until(lambda: '1 silent, 1 with a low battery' in self.status(), 'the counts are written')
        first.stop()
        watch = self.watch(hook.notify_table())
        world.topic('averages', [{'key': 'ams/derived', 'value': '{}'}])
        world.produce('doors', [event('ams/=1+1', now_ms(), person='@cmd', count=-3)])
        until(lambda: self.states().get('ams/archive') == 'silent' and len(self.states()) == 10, 'all devices are listed')
        self.assertEqual((self.states()['ams/lobby'], self.states()['ams/=1+1']), ('ok', 'learning'))
        self.assertRegex(
            world.run('device', 'list', '--show', 'battery').stdout,
            r'\nams/kitchen\tOK\t.*\t30 min\t9 %, low\ttemperature_c=21\.\d humidity_percent=\d+',
        )
        rows = {row['device']: row for row in csv.DictReader(io.StringIO(world.run('device', 'list', '--csv').stdout[1:]))}
        self.assertEqual([rows["'=1+1"][name] for name in ('person', 'count', 'co2_ppm')], ["'@cmd", '-3', ''])
        until(lambda: 'Devices   10, 1 silent, 1 with a low battery' in self.status(), 'the command counts them')
        [digest] = until(lambda: [post for post in hook.posts if post['type'] == 'digest'], 'the digest arrives')
        self.assertRegex(digest['body'], r'(?s)ams/archive: last event 10 h.*ams/kitchen: 9 %')

        world.run('device', 'set', 'ams/archive', '--exempt')
        until(lambda: self.states()['ams/archive'] == 'ok', 'it is exempt')
        world.run('device', 'set', 'ams/archive', '--learn')
        world.run('device', 'set', 'ams/absent', '--interval', '1h', code=1)
        tell_health('ams', 'connection refused')
        until(lambda: self.states()['ams/archive'] == 'silent', 'it is silent again, although an input is down')

        sites.beat(online=False)
        self.assertEqual(set(self.states().values()), {'site_away'})
        sites.beat(online=True)
        world.run('device', 'forget', 'ams/=1+1', '--yes')
        until(lambda: metrics(watch.url).get('edgelog_watch_devices') == 9, 'it forgets the device')
        watch.stop()
        for topic in ('climate', 'doors'):
            world.run('topic', 'delete', topic, '--yes')
        self.watch(hook.notify_table())
        world.topic('lifts', [event('ams/lobby', now_ms(), floor=3)])
        until(lambda: 'floor=3' in world.run('device', 'list', '--text', 'LOBBY').stdout, 'it follows a new topic')
        self.assertEqual((len(self.states()), self.states()['ams/archive']), (9, 'silent'))
        self.assertEqual(sum(post['type'] == 'digest' for post in hook.posts), 1)
        world.run('device', 'list', '--site', 'absent', code=1)
        world.run('device', 'forget', 'ams/', '--yes')
        until(lambda: not self.states(), 'the watcher removes any row of its own that has overtaken the command')
