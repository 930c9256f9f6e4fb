"""`edgelog restore FILE --topic T --as N` copies one topic into the running cluster, and changes nothing else."""

import json

from confluent_kafka import Producer

from tests.broker.history_test import TIMEOUT, Single
from tests.broker.tiered_test import keys_in
from tests.support.alerting import Webhook, start_watch
from tests.support.building import event
from tests.support.world import now_ms, report, until


class OneTopic(Single):
    def copy(self, topic, name, *flags):
        return self.edgelog(
            'restore', self.folder / 'file', '--root', self.folder / 'root', '--topic', topic, '--as', name, *flags
        )

    def refusal(self, topic, name, *flags):
        return self.refused(
            'restore', self.folder / 'file', '--root', self.folder / 'root', '--topic', topic, '--as', name, *flags
        )

    def events(self, topic):
        rows = map(json.loads, self.edgelog('consume', topic, '--json').splitlines())
        return sorted(
            ({name: part for name, part in row.items() if name not in ('topic', 'offset')} for row in rows),
            key=lambda row: row['partition'],
        )

    def send(self, topic, records, producer=None):
        if producer is None:
            producer = Producer(
                {'bootstrap.servers': self.bootstrap, 'log_level': 0, 'compression.type': 'zstd', 'message.max.bytes': 9_000_000}
            )
        for record in records:
            producer.produce(topic, **record)
        self.assertEqual(producer.flush(TIMEOUT), 0)

    def test_the_copy_has_times_keys_and_headers_and_no_aborted_record(self):
        self.edgelog('topic', 'create', 'doors', '--partitions', 2, '--retention', '30d')
        self.send(
            'doors',
            [
                {
                    'key': f'k{n}',
                    'value': str(n),
                    'timestamp': 1000 + n,
                    'partition': n % 2,
                    'headers': [('a', '1'), ('a', '2'), ('b', None)],
                }
                for n in range(20)
            ]
            + [{'key': 'gone'}, {'value': 'x' * 2_000_000}],
        )  # That one fits only while it is compressed.
        teller = Producer({'bootstrap.servers': self.bootstrap, 'log_level': 0, 'transactional.id': 'teller'})
        teller.init_transactions(TIMEOUT)
        for value, end in (('aborted', teller.abort_transaction), ('committed', teller.commit_transaction), ('open', None)):
            teller.begin_transaction()
            self.send('doors', [{'value': value, 'partition': n} for n in range(2)], teller)
            if end:
                end(TIMEOUT)
        until(lambda: len(self.events('doors')) == 24, 'the markers are written')
        before = self.events('doors')
        self.back_up('file')
        teller.commit_transaction(TIMEOUT)

        self.assertRegex(self.copy('doors', 'doors-old', '--dry-run'), r'(?s)doors-old +0 +24  none.*leaves out 4 records')
        self.assertNotIn('doors-old', self.edgelog('topic', 'list'))
        self.assertIn('has the 24 events that the plan promised', self.copy('doors', 'doors-old'))
        self.assertEqual(self.events('doors-old'), before)
        self.assertIn('2592000000', self.edgelog('topic', 'describe', 'doors-old', '--json'))
        until(lambda: len(self.events('doors')) == 26, 'the original has the last transaction too')
        for topic, name, reason in (
            ('doors', 'doors-old', 'exists'),
            ('dors', 'new', 'has no topic'),
            ('doors', 'a b', 'expected a name'),
            ('doors', 'edgelog.gaps', 'own topics'),
            ('__consumer_offsets', 'new', 'own topics'),
        ):
            self.assertIn(reason, self.refusal(topic, name))

    def test_events_that_the_file_left_to_the_bucket_are_copied_or_named(self):
        self.put(range(100))
        self.trim()
        self.edgelog('topic', 'set', 'history', 'local.retention.ms=', '--yes')
        self.put(range(100, 130))
        self.back_up('file')
        self.assertIn('--without-history', self.refusal('history', 'whole'))
        self.assertRegex(
            self.refusal('history', 'part', '--without-history'), r'(?s)part +0 +30  100\b.*INCOMPLETE: 100 older events'
        )
        self.copy('history', 'part', '--without-history', '--yes')
        self.copy('history', 'whole', '--url', self.bucket)
        self.assertEqual(
            [keys_in(self.bootstrap, topic) for topic in ('part', 'whole')], [{0: [*range(100, 130)]}, {0: [*range(130)]}]
        )

    def test_the_copy_raises_no_alarm(self):
        self.edgelog('topic', 'create', 'edgelog.fleet', '--compact')
        self.send('edgelog.fleet', [report('ams', seen=now_ms() + 3_600_000)])
        self.edgelog('topic', 'create', 'safety', '--partitions', 1)
        self.send(
            'safety',
            [
                event('ams/hall', now_ms(), smoke=True),
                event('ams/back', now_ms(), event='forced'),
                {'key': 'ams/freezer', 'value': '{"alarm":true}', 'headers': {'edgelog.alarm': 'Warm'}},
            ],
        )
        self.back_up('file')
        self.edgelog('topic', 'delete', 'safety', '--yes')
        hook = self.enterContext(Webhook())
        self.addCleanup(start_watch(self.bin, self.folder, self.bootstrap, hook.notify_table() + 'level = "alarm"\n').stop)
        self.copy('safety', 'safety-old')
        self.send('safety-old', [event('ams/cellar', now_ms(), water_leak=True)])  # It is read after the copies.
        until(lambda: hook.posts, 'the new alarm is told')
        self.assertEqual(
            [json.loads(line)['title'] for line in self.edgelog('alert', 'list', '--show', 'alarms', '--json').splitlines()],
            ['Water leak'],
        )

    def notified(self, change='opened'):
        return [one['title'] for post in self.hook.posts for one in post[change]]

    def watch_alarms(self):
        self.edgelog('topic', 'create', 'edgelog.fleet', '--compact')
        self.send('edgelog.fleet', [report('ams', seen=now_ms() + 3_600_000)])
        self.hook = self.enterContext(Webhook())
        watch = start_watch(self.bin, self.folder, self.bootstrap, self.hook.notify_table() + 'level = "alarm"\n')
        self.addCleanup(watch.stop)
        return watch

    def delete_after_an_alarm(self):
        """The alarm ends. The watcher then runs again, and has only its history."""

        def remembered():
            rows = map(json.loads, self.edgelog('consume', 'edgelog.alerts', '--json').splitlines())
            return any({row['key']: row['value'] for row in rows if row['key'].startswith('alarm/')}.values())

        watch = self.watch_alarms()
        self.send('history', [event('ams/back', now_ms(), event='forced')])
        until(self.notified, 'the alarm is told')
        self.edgelog('alert', 'ack', 'ams/back')
        until(lambda: self.notified('resolved'), 'its end is told')
        until(lambda: 'can be undeleted' in self.edgelog('topic', 'delete', 'history', '--dry-run'), 'it is uploaded')
        until(lambda: not remembered(), 'the alarm is only in the history')
        watch.stop()  # A running one would remember the device for another minute.
        self.edgelog('topic', 'delete', 'history', '--yes')
        watch.start()

    def raise_a_leak(self, topic):
        before = self.notified().count('Water leak')
        self.send(topic, [event(f'ams/cellar-of-{topic}', now_ms(), water_leak=True)])
        until(lambda: self.notified().count('Water leak') > before, f'the new alarm in {topic} is told')

    def test_an_undelete_repeats_no_alarm(self):
        self.delete_after_an_alarm()
        self.edgelog('topic', 'undelete', 'history')
        self.raise_a_leak('history')
        self.assertEqual(self.notified(), ['Door forced', 'Water leak'])

    def test_nor_does_one_under_another_name(self):
        self.delete_after_an_alarm()
        self.edgelog('topic', 'undelete', 'history', '--as', 'old-history')
        self.raise_a_leak('old-history')
        self.assertEqual(self.notified(), ['Door forced', 'Water leak'])

    def test_an_undelete_skips_no_unread_alarm_if_the_old_name_is_in_use_again(self):
        watch = self.watch_alarms()
        until(
            lambda: 'since_ms' in self.call('edgelog', 'consume', 'edgelog.alerts', '--brokers', self.bootstrap).stdout,
            'the watcher has noted when it began',
        )
        watch.stop()
        self.send('history', [event('ams/back', now_ms(), event='forced')])
        until(lambda: '1 event in the bucket' in self.edgelog('topic', 'delete', 'history', '--dry-run'), 'it is uploaded')
        self.edgelog('topic', 'delete', 'history', '--yes')
        self.edgelog('topic', 'create', 'history')
        watch.start()
        self.raise_a_leak('history')  # The new topic has now taken the place of the deleted one.
        self.edgelog('topic', 'undelete', 'history', '--as', 'old-history')
        until(lambda: 'Door forced' in self.notified(), 'the unread alarm is told')
        self.assertEqual(self.notified(), ['Water leak', 'Door forced'])
