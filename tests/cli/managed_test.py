"""Orders and questions with real processes: what they do at a site, and what they cannot do there."""

import base64
import json
import subprocess
import sys
import time
import urllib.request

import pytest
from procs import metrics

from tests.cli.managed_world import ManagedWorld, Traffic, mapping
from tests.support.thermostat import command_table

OWN = '[[input]]\nname = "site"\nmapping = "own.toml"\n'
RENAMES = mapping(event='value = { number = { field = "count" } }')


class Trials(ManagedWorld):
    def test_applying_and_reverting_under_traffic_loses_and_doubles_nothing(self):
        site = self.site('a1', self.subscriber(more='filters = ["events/doors/+"]')).start()
        self.until(site.ready, 'the input has subscribed')
        device = self.device()
        strict = mapping(event='value = { count = { field = "count", kind = "number" } }')

        def send(number):  # equal neighbours must not pass for copies
            for _ in range(2):
                self.publish(device, 'events/doors/front', {'count': number}, qos=0)

        with Traffic(send, 0.005) as traffic:
            self.await_events('doors', 1)
            self.write_fleet([site], OWN + 'filters = ["events/#"]\n', own=strict)
            rollout = self.begin_apply(trial='1h')
            self.until(lambda: site.last_order().get('state') == 'trial', 'the trial has begun')
            self.publish(self.device(), 'events/doors/back', {'count': 'many'})
            self.assertIn('reverted: input site: mapping refuses events/doors/back', self.end_apply(rollout, 1))
            self.write_fleet([site], OWN + 'filters = ["events/+/+"]\n', own=RENAMES)
            self.assertIn('1 applied', self.apply(0))
            self.publish(self.device(), 'events/lifts/left', {'count': 1})
            self.assertEqual(self.await_events('lifts', 1), [('a1/left', {'number': 1})])
        events = self.await_events('doors', 2 * traffic.sent + 1)
        self.assertIn(('a1/back', {'count': 'many'}), events)
        numbers = [value.get('count', value.get('number')) for key, value in events if key == 'a1/front']
        self.assertEqual(numbers, [number for number in range(1, traffic.sent + 1) for _ in range(2)])
        self.assert_nothing_lost()
        self.assertEqual(site.log().count('input site: connected'), 1)

    def test_changed_filters_of_a_quiet_input_do_not_fail_the_next_trial(self):
        site = self.site('a1').start()
        self.until(site.ready, 'the input has subscribed')
        self.write_fleet([site], OWN, own=RENAMES)
        self.apply(0)
        self.write_fleet([site], OWN, own=mapping())
        self.apply(0, trial='12s')  # The agent waits ten seconds for its test message.
        self.assertNotIn('delivers nothing', site.log())

    def test_a_stream_that_the_trial_begins_is_no_loss(self):
        site, device = self.site('a1').start(), self.device()
        self.until(site.ready, 'the input has subscribed')
        self.write_fleet([site], OWN, own=mapping('lift/{device}'))
        with Traffic(lambda number: self.publish(device, 'lift/left', {'floor': number}), 0.1):
            self.assertIn('1 applied', self.apply(0, trial='5s'))
        self.assertEqual(self.await_events('doors', 1)[0][0], 'a1/left')

    def test_an_input_comes_and_goes_and_http_follows_its_mapping(self):
        port = self.next_port()
        web = f'[[input]]\nname = "web"\nkind = "http"\nlisten = "127.0.0.1:{port}"\n'
        site = self.site('a1', self.subscriber() + web).start()
        added = '[[input]]\nname = "lifts"\nport = "${hub}"\nmapping = "lifts.toml"\n'
        self.write_fleet([site], added + OWN.replace('site', 'web'), own=RENAMES, lifts=mapping('lift/{device}'))
        self.apply(0)
        device = self.device()
        self.publish(device, 'lift/left', {'floor': 3})
        self.assertEqual(self.await_events('doors', 1), [('a1/left', {'floor': 3})])
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(f'http://127.0.0.1:{port}/events/doors/gate', b'{"count": 7}', 60).close()
        self.assertEqual(self.await_events('doors', 2)[1], ('a1/gate', {'number': 7}))
        self.write_fleet([site], '')
        self.assertRegex(self.apply(1), 'refused: it stops reading lift/left;.*--allow-loss')
        self.assertIn('applied: it stops reading lift/left', self.apply(0, '--allow-loss'))
        self.assertNotIn('input="lifts"', ''.join(metrics(f'http://{site.admin}')))
        self.publish(device, 'lift/left', {'floor': 4})
        self.publish(device, 'events/doors/front', {'count': 1})
        self.assertEqual(self.await_events('doors', 3)[2:], [('a1/front', {'count': 1})])
        self.assert_nothing_lost()


class Rollouts(ManagedWorld):
    def open_orders(self):
        return [key for key, value in dict(self.records('edgelog.sites')).items() if key.startswith('order/') and value]

    def test_a_busy_input_proves_nothing_about_an_idle_one(self):
        web = f'[[input]]\nname = "web"\nkind = "http"\nlisten = "127.0.0.1:{self.next_port()}"\n'
        site = self.site('a1', self.subscriber() + web).start()
        self.until(site.ready, 'the input has subscribed')
        self.publish(self.device(), 'events/doors/front', {'count': 1})
        self.await_events('doors', 1)
        for name, messages in (('site', 1), ('web', 0)):
            self.write_fleet([site], OWN.replace('site', name), own=RENAMES)
            self.apply(0)
            self.assertEqual(site.last_order()['messages'], messages)

    def test_no_repeat_spreads_a_bundle_whose_first_site_is_dead(self):
        first, second = self.site('a1').start(), self.site('a2').start()
        self.write_fleet([first], OWN, own=RENAMES)
        self.apply(0)
        first.process.kill()
        self.until(lambda: not self.is_online('a1'), 'a1 is offline')
        self.assertIn('in all: 1 offline', self.apply(3))
        self.write_fleet([first, second], OWN)
        self.assertIn('in all: 1 not sent, 1 silent', self.apply(1, '--wait', '1s'))
        self.write_fleet([second], OWN)
        self.assertIn('in all: 1 applied', self.apply(0))

    @pytest.mark.full
    def test_a_wave_waits_for_a_new_event_of_the_earlier_ones(self):
        first, second, device = self.site('a1').start(), self.site('a2').start(), self.device()
        self.until(first.ready, 'the input has subscribed')
        self.publish(device, 'events/doors/front', {'count': 0})
        self.await_events('doors', 1)
        self.write_fleet([first], OWN, own=RENAMES)
        self.apply(0)
        self.until(
            lambda: any(
                stream['topic'] == 'doors' and stream['acknowledged']
                for stream in dict(self.records('edgelog.fleet'))['a1'].get('streams', ())
            ),
            'a heartbeat has the event',
        )
        self.write_fleet([first, second], OWN)
        self.assertRegex(self.apply(1, '--wait', '1s'), '(?s)has stored an event meanwhile.*1 not sent')
        with Traffic(lambda number: self.publish(device, 'events/doors/front', {'count': number}), 0.5):
            self.assertIn('1 applied, 1 unchanged', self.apply(0))
        self.assertEqual(dict(self.records('edgelog.sites'))['roll-call'].split()[0], 'a1')

    def test_a_rare_topic_is_remembered_across_a_restart(self):
        site = self.site('a1').start()
        self.until(site.ready, 'the input has subscribed')
        self.publish(self.device(), 'events/doors/fire-exit', {'open': False})
        self.until((site.data / 'orders/topics').exists, 'the topic is noted')
        site.process.stop()
        site.start()
        self.write_fleet(
            [site], OWN, own=mapping('events/{stream}/front').replace('[[topic.event]]', 'device = "front"\n[[topic.event]]')
        )
        self.assertIn('refused: it stops reading events/doors/fire-exit', self.apply(1, '--dry-run'))
        self.assertIn('accepted: it stops reading events/doors/fire-exit', self.apply(0, '--dry-run', '--allow-loss'))

    def test_a_bundle_cannot_add_a_table_for_commands(self):
        site = self.site('a1').start()
        self.write_fleet([site], command_table())
        self.assertIn('expected no `command`', self.apply(2))

    def test_a_forgotten_site_stays_forgotten_until_it_connects(self):
        site = self.site('a1').start()
        site.process.stop()
        self.until(lambda: not self.is_online('a1'), 'a1 is offline')
        self.assertEqual(self.edgelog('agent', 'forget', 'a1', '--yes').returncode, 0)
        written = len(self.records('edgelog.fleet'))
        self.server.gateway.stop()
        self.server.gateway.start()
        self.site('a2').start()
        self.until(lambda: 'a1' in dict(self.records('edgelog.fleet')[written:]), 'the gateway has read the retained will')
        self.until(lambda: self.edgelog('agent', 'list', '--names').stdout == 'a2\n', 'only the other site is listed')
        site.start()
        self.until(lambda: dict(self.records('edgelog.sites'))['forgotten/a1'] == {}, 'the mark is gone')

    def test_going_back_leaves_nothing_of_a_bad_bundle(self):
        site, away = self.site('a1').start(), self.site('a2').start()
        away.process.stop()
        self.until(lambda: not self.is_online('a2'), 'a2 is offline')
        self.write_fleet([site, away], OWN, own=RENAMES)
        self.assertIn('1 accepted, 1 offline', self.apply(3, '--dry-run'))
        self.assertIn('1 applied, 1 queued', self.apply(3, '--allow-idle'))
        self.write_fleet([site, away], OWN + 'port = 1\n')
        self.assertIn('withdrew 1 open order', self.apply(1))
        self.assertEqual(self.open_orders(), ['order/a1'])
        self.assertIn('New settings failed', self.edgelog('status').stdout)
        self.write_fleet([site], OWN)
        self.apply(0)
        self.assertNotIn('New settings failed', self.edgelog('status').stdout)
        (self.fleet / 'sites.csv').write_text('agent,bundle\na1,\na2,\n')
        self.assertRegex(self.apply(1), 'a1: skipped: .*still runs b(.|\n)*1 skipped, 1 without a bundle')


class Stops(ManagedWorld):
    def test_every_start_runs_the_last_good_order(self):
        site = self.site('a1').start()
        self.write_fleet([site], OWN, own=RENAMES)
        self.apply(0)
        good = site.report()['running']
        self.write_fleet([site], OWN, own=mapping())
        rollout = self.begin_apply(trial='1h')
        for attempt in (1, 2, 3):
            self.until(lambda attempt=attempt: site.log().count('on trial for 1h') == attempt, f'attempt {attempt} has begun')
            site.process.kill()
            site.process.start()
        self.assertIn('reverted: the agent stopped in each of 3 trials', self.end_apply(rollout, 1))
        self.assertEqual((site.report()['running'], site.report()['twin']), (good, False))
        self.until(site.ready, 'the input has subscribed')
        self.publish(self.device(), 'events/doors/front', {'count': 1})
        self.assertEqual(self.await_events('doors', 1), [('a1/front', {'number': 1})])
        site.process.stop()
        (site.data / 'orders/good').write_text('damaged')
        site.start()
        self.until(lambda: 'runs its own file' in str(site.report()['problems']), 'the site says why')
        self.assertNotIn('running', site.report())

    def test_topics_that_orders_have_moved_stay_there_after_a_start(self):
        site = self.site('a1').start()
        narrow = '[[input]]\nname = "site"\nfilters = ["events/doors/+"]\n'
        added = '[[input]]\nname = "lifts"\nport = "${hub}"\nmapping = "json"\nfilters = ["events/lifts/+"]\n'
        for settings in (narrow, narrow + added):
            self.write_fleet([site], settings)
            self.apply(0)
        good = site.report()['running']
        site.process.kill()
        site.start()
        self.assertEqual(site.report().get('running'), good)

    def test_a_message_that_equals_the_last_one_that_waited_is_kept(self):
        site = self.site('a1').start()
        # A filter without a wildcard gets no test message, which would come between the two.
        self.write_fleet([site], '[[input]]\nname = "site"\nfilters = ["events/doors/bell"]\n')
        self.apply(0)
        site.process.stop()
        device = self.device()
        self.publish(device, 'events/doors/bell', {'rings': True})
        site.start()
        self.until(site.ready, 'the input has subscribed')
        self.publish(device, 'events/doors/bell', {'rings': True})
        self.publish(device, 'events/doors/bell', {'rings': False})
        self.until(lambda: ('a1/bell', {'rings': False}) in self.await_events('doors', 2), 'the last one has come')
        self.assertEqual([value['rings'] for _, value in self.await_events('doors', 2)], [True, True, False])

    def test_a_renamed_input_gets_the_messages_that_waited_for_it(self):
        site = self.site('a1', managed=False).start()
        device = self.device()
        for number, name in enumerate(('hub', 'third', 'site'), 1):
            self.until(site.ready, 'the input has subscribed')
            site.process.stop()
            self.publish(device, 'events/doors/front', {'count': number})
            site.configure(self.subscriber(name))
            site.process.start()
            self.assertEqual(self.await_events('doors', number)[number - 1 :], [('a1/front', {'count': number})])


@pytest.mark.again('apache_kafka', '--log', 'apache-kafka')
class Transport(ManagedWorld):
    def of_gateway(self, name):
        return metrics(self.server.gateway_admin).get(f'edgelog_gateway_{name}_total', 0)

    def test_a_new_gateway_asks_only_for_what_the_log_lacks(self):
        site, unchanged = self.site('a1').start(), self.site('a2', managed=False).start()
        self.write_fleet([site], OWN, own=RENAMES)
        self.server.gateway.kill()
        rollout = self.begin_apply()
        self.until(lambda: 'order/a1' in dict(self.records('edgelog.sites')), 'the order is in the log')
        self.restart_gateway()
        self.assertIn('1 applied', self.end_apply(rollout, 0))
        # A report changes when its agent learns the time, which may be after the first one.
        hashes = [value['hash'] for key, value in self.records('edgelog.sites') if key == 'report/a2']
        self.assertEqual({hashes.count(each) for each in hashes}, {1})
        self.edgelog('topic', 'delete', 'edgelog.sites', '--yes')
        self.restart_gateway()
        self.until(lambda: 'running' in site.report() and unchanged.report(), 'the reports are back')
        self.write_fleet([site, unchanged], OWN, own=RENAMES)
        self.assertRegex(self.apply(1), 'a2: skipped: it is not managed(.|\n)*1 skipped, 1 unchanged')
        self.assertEqual(self.call('edgelog-agent', 'manage', 'on', '--config', unchanged.config).returncode, 0)
        unchanged.process.stop()
        unchanged.start()
        (self.fleet / 'sites.csv').write_text('agent;bundle;region\na1;b;north\na2;b;South\n')
        self.assertIn('in all: 1 unchanged', self.apply(0, '--label', 'region=north'))
        self.assertIn('sites.csv:3: region is "South"', self.apply(2, '--label', 'region=south'))
        self.assertIn('in all: 1 applied', self.apply(0, '--label', 'region=South', '--label', 'bundle=b'))
        self.assertEqual(self.edgelog('agent', 'list', '--names', '--label', 'region=South').stdout, 'a2\n')

    def put_order(self, text):
        script = (
            'import sys, confluent_kafka as k; p = k.Producer({"bootstrap.servers": sys.argv[1]}); '
            'p.produce("edgelog.sites", sys.stdin.read(), "order/a1"); sys.exit(p.flush(60))'
        )
        subprocess.run([sys.executable, '-c', script, self.log.brokers], input=text, text=True, check=True)

    def test_a_new_machine_reports_a_retired_name_in_an_order_of_0_9(self):
        site = self.site('a1', self.subscriber(mapping_name='shelly-2')).start()
        bundle = '[[input]]\nname = "site"\nmapping = "shelly"\n'
        order = {
            'v': 1,
            'kind': 'order',
            'agent': 'a1',
            'serial': 1,
            'trial_ms': 1000,
            'bundle': {'name': 'x', 'settings': bundle},
        }
        self.put_order(self.call('edgelog-enrol', 'sign', *self.signing(), stdin=json.dumps(order) + '\n').stdout.strip())
        self.until(lambda: 'gives other keys' in str(site.report().get('problems')), 'the site reports the name')

        for name in 'shelly-2', 'shelly':
            self.write_fleet([site], bundle.replace('shelly', name))
            self.apply(0, '--allow-idle')
        site.process.stop()
        self.until(site.start().ready, 'the same name in a new order is no fault')

    def test_orders_that_are_not_the_operators_newest_change_nothing(self):
        def document(agent='a1', serial=None, kind='order'):
            return json.dumps(
                {
                    'v': 1,
                    'kind': kind,
                    'agent': agent,
                    'serial': serial or time.time_ns() // 10**6 + 60_000,
                    'trial_ms': 1000,
                    'bundle': {'name': 'x', 'settings': ''},
                }
            )

        def signed(text):
            return self.call('edgelog-enrol', 'sign', *self.signing(), stdin=text + '\n').stdout.removesuffix('\n')

        def signed_by_mosquitto(text):
            key = next(
                path for path in sorted(self.server.files.iterdir()) if path.is_file() and b'PRIVATE KEY' in path.read_bytes()
            )
            signature = subprocess.run(
                ['openssl', 'dgst', '-sha256', '-sign', key],
                input=f'edgelog signed 1 {text}'.encode(),
                capture_output=True,
                check=True,
            ).stdout
            return f'edgelog signed 1 {base64.b64encode(signature).decode()}\n{text}'

        site = self.site('a1').start()
        self.write_fleet([site], OWN, own=mapping())
        self.apply(0)
        earlier = dict(self.records('edgelog.sites'))['order/a1']
        self.write_fleet([site], OWN, own=RENAMES)
        self.apply(0)
        before = site.report()
        unsigned = "the key of this site's CA has not signed it"
        for number, (text, reason) in enumerate(
            [
                (signed(document()).replace('"x"', '"y"'), unsigned),
                (signed_by_mosquitto(document()), unsigned),
                (document(), unsigned),
                (signed(document('a2')), 'it is for another site'),
                (signed(document(kind='question')), 'this version cannot read it'),
                (earlier, 'this site has had a newer one'),
            ],
            1,
        ):
            self.put_order(text)
            self.until(lambda number=number: site.log().count('ignored order') == number, f'order {number} is ignored')
            ignored = [line for line in site.log().splitlines() if 'ignored order' in line]
            self.assertTrue(ignored[-1].endswith(reason), site.log())
        self.assertEqual((site.report()['running'], site.last_order()), (before['running'], before['last']))
        self.put_order(signed(document()))
        self.until(lambda: site.report()['running']['bundle'] == 'x', 'the same order, unaltered, is applied')


class Looking(ManagedWorld):
    def test_log_settings_and_a_tried_mapping_hold_no_secret(self):
        (self.folder / 'token').write_text('token-of-the-cameras\n')
        web = f'[[input]]\nname = "web"\nkind = "http"\nlisten = "127.0.0.1:{self.next_port()}"\ntoken_file = "token"\n'
        login = 'user = "agent"\npassword = "password-of-the-hub"\n'
        uplink = '[uplink]\npassword = "uplink \\"password\\""\n'
        site = self.site('a1', uplink + self.subscriber('site', 'zigbee2mqtt-2', login) + web).start()
        self.until(site.ready, 'the input has subscribed')
        device = self.device()
        self.publish(device, 'zigbee2mqtt/door/set', {'state': 'UNLOCK', 'code': 'pin-of-a-command'})
        self.publish(device, 'zigbee2mqtt/door', {'contact': True, 'pin_code': 'pin-of-a-user'})
        self.until(lambda: site.metric('input_messages_total') == 2, 'both have come')
        (self.folder / 'raw.toml').write_text(mapping('zigbee2mqtt/{device...}'))
        tried = self.ask('try', 'a1', '--input', 'site', '--mapping', self.folder / 'raw.toml')
        self.assertRegex(tried.stdout, r'(?s)zigbee2mqtt/door\n  old .*\n  new  doors a1/door {"contact": ?true}')
        self.assertIn('1 messages: 1 changed, 0 refused', tried.stderr)
        logs, settings = self.ask('logs', 'a1'), self.ask('settings', 'a1')
        self.assertIn('input site: connected', logs.stdout)
        self.assertIn('mapping = "zigbee2mqtt-2"', settings.stdout)
        self.assertEqual([done.returncode for done in (tried, logs, settings)], [0, 0, 0])
        self.assertNotRegex(str(self.records('edgelog.questions') + self.records('edgelog.sites')), '-of-|uplink \\\\*"password')
        self.write_fleet([site], settings.stdout)  # what it prints is a bundle
        self.assertIn('1 accepted', self.apply(0, '--dry-run'))
        self.assertNotIn('order/a1', dict(self.records('edgelog.sites')))
        self.assertEqual(self.ask('try', 'a1', '--input', 'site', '--mapping', 'json').returncode, 1)
        self.assertIn('site, web', self.ask('try', 'a1', '--mapping', 'json').stderr)
        self.assertIn('no agent of this name', self.ask('logs', 'a2').stderr)
