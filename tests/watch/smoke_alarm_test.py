"""A smoke detector's message goes through a real agent to a mail server, ntfy and Alertmanager: once, with one resolve
and none before. It needs Debian's prometheus-alertmanager, and micromamba to install ntfy."""

import json
import shutil

import pytest
from procs import get, metrics, port_answers, say

from tests.cli.managed_world import ManagedWorld
from tests.support import buckets, harness

pytestmark = [pytest.mark.full, pytest.mark.again('apache_kafka', '--log', 'apache-kafka'), pytest.mark.needs('ntfy')]

# As Zigbee2MQTT publishes it for an Aqara JY-GZ-01AQ.
DETECTOR = {'battery': 100, 'buzzer_manual_alarm': False, 'linkquality': 102, 'smoke_density': 0, 'test': False, 'voltage': 3070}
ALERTMANAGER = """route: {{receiver: pager, group_by: [alertname, site], group_wait: 0s, group_interval: 1s}}
receivers: [{{name: pager, webhook_configs: [{{url: "{url}", send_resolved: true}}]}}]
"""


class Smoke(ManagedWorld):
    @classmethod
    def setUpClass(cls):
        if not shutil.which('prometheus-alertmanager'):
            harness.skip('install prometheus-alertmanager')
        try:
            cls.ntfy_program = buckets.install('ntfy')
        except buckets.Unavailable as why:
            harness.skip(str(why))

    def start_services(self):
        from tests.support.alerting import MailServer, Webhook

        self.mail, self.pager, self.hook = (self.enterContext(one) for one in (MailServer(), Webhook(), Webhook()))
        ntfy, manager = self.next_port(), self.next_port()
        (self.folder / 'ntfy.yml').write_text(f'listen-http: "127.0.0.1:{ntfy}"\n')
        (self.folder / 'manager.yml').write_text(ALERTMANAGER.format(url=self.pager.url))
        started = [
            self.start('ntfy', self.ntfy_program, 'serve', '--config', self.folder / 'ntfy.yml'),
            self.start(
                'alertmanager',
                'prometheus-alertmanager',
                '--config.file',
                self.folder / 'manager.yml',
                '--storage.path',
                self.folder / 'manager',
                '--web.listen-address',
                f'127.0.0.1:{manager}',
                '--cluster.listen-address',
                '',
            ),
        ]
        self.until(lambda: port_answers(ntfy) and port_answers(manager), 'ntfy and Alertmanager listen', started)
        self.ntfy, self.manager = f'http://127.0.0.1:{ntfy}/building', f'http://127.0.0.1:{manager}/api/v2/alerts'
        tables = [
            self.mail.notify_table(),
            self.hook.notify_table(),
            f'[[notify]]\nurl = "{self.ntfy}"\nformat = "ntfy"\n',
            f'[[notify]]\nurl = "{self.manager}"\n',
        ]
        return ''.join(table + 'level = "alarm"\n' for table in tables)

    def pushes(self):
        return [json.loads(line) for line in get(f'{self.ntfy}/json?poll=1', 60)[1].splitlines()]

    def heard(self):
        return (
            [subject for subject, _ in self.mail.messages],
            [push['title'] for push in self.pushes()],
            [post['status'] for post in self.pager.posts],
        )

    def test_smoke_reaches_mail_ntfy_and_alertmanager_once(self):
        from tests.support.alerting import start_watch

        settings = self.start_services()
        site = self.site('dam-1', self.subscriber(mapping_name='zigbee2mqtt-2')).start()
        self.until(site.ready, 'the input has subscribed')
        self.write_fleet([site], '')
        (self.fleet / 'sites.csv').write_text('agent,bundle,address\ndam-1,,Damstraße 1\n')
        self.apply(0)

        def watch():
            started = start_watch(self.bin, self.folder, self.log.brokers, settings, alert_after='5s')
            self.addCleanup(started.stop)
            return started

        first, device = watch(), self.device()
        for smoke in (False, True, True):
            self.publish(device, 'zigbee2mqtt/kitchen', DETECTOR | {'smoke': smoke})
        title = '[test] Smoke at dam-1/kitchen'
        self.until(lambda: all(self.heard()) and self.hook.posts, 'all have heard of the smoke')
        self.assertIn('Address: Damstraße 1', self.mail.messages[0][1])
        self.assertEqual(self.pushes()[0]['priority'], 5)
        self.assertEqual(self.pager.posts[0]['commonLabels']['address'], 'Damstraße 1')
        self.until(lambda: metrics(first.url)['edgelog_watch_messages_total'] >= 4, 'all have answered')
        first.stop()

        second = watch()
        self.until(lambda: metrics(second.url)['edgelog_watch_messages_total'] >= 1, 'Alertmanager is told again')
        self.assertEqual(self.heard(), ([title], [title], ['firing']))
        self.assertEqual(len(json.loads(get(self.manager, 60)[1])), 1)
        second.kill()
        self.publish(device, 'zigbee2mqtt/kitchen', DETECTOR | {'smoke': False})
        watch()
        self.until(lambda: all(len(one) > 1 for one in (*self.heard(), self.hook.posts)), 'all have heard of its end')
        titles = [title, title.replace('Smoke', 'Resolved: Smoke')]
        self.assertEqual(self.heard(), (titles, titles, ['firing', 'resolved']))
        self.assertEqual(self.hook.posts[0]['opened'][0]['id'], self.hook.posts[1]['resolved'][0]['id'])
        say(f'mail, ntfy and Alertmanager: {self.heard()}')
