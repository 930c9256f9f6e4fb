"""Prometheus scrapes a running stack with the files of deploy/monitoring."""

import json
import re
import shutil
import subprocess
import unittest
import urllib.parse

import pytest
import yaml
from procs import get, write_text

from tests.support import harness
from tests.support.world import BASE, ROOT, SECONDS, now_ms, report, until, world

pytestmark = [pytest.mark.full, pytest.mark.usefixtures('opened_world')]

FILES = ROOT / 'deploy/monitoring'
PROMETHEUS = f'127.0.0.1:{BASE + 820}'


def query(expression):
    status, text = get(f'http://{PROMETHEUS}/api/v1/query?query={urllib.parse.quote(expression)}', SECONDS)
    assert status in (0, 200, 503), text
    return json.loads(text)['data']['result'] if status == 200 else []


def firing(alert):
    return [row['metric'].get('agent') for row in query(f'ALERTS{{alertname="{alert}",alertstate="firing"}}')]


class Rules(unittest.TestCase):
    def test_smoke_keeps_firing_while_the_server_is_down_and_ends_when_the_console_says_so(self):
        self.expect_smoke_until_minute_34({'edgelog_unreadable_parts': '0 0 stale _x29 0+0x9'})

    def test_smoke_ends_although_other_parts_are_unreadable_but_not_while_the_alarms_are(self):
        self.expect_smoke_until_minute_34({'edgelog_unreadable_parts': '1+0x40', 'edgelog_alarms_current': '1 1 0+0x29 1+0x9'})

    def expect_smoke_until_minute_34(self, more_series):
        target = 'job="edgelog",instance="a"'
        series = {
            f'up{{{target}}}': '1 1 0+0x29 1+0x9',
            **{f'{name}{{{target}}}': values for name, values in more_series.items()},
            f'edgelog_alarms{{{target},alarm="Smoke",site="ams"}}': '1 1 stale _x29 1 1 stale',
        }
        checks = [
            {
                'expr': 'count(ALERTS{alertname="EdgelogAlarm",alertstate="firing"})',
                'eval_time': f'{minute}m',
                'exp_samples': [{'labels': '{}', 'value': 1}] if minute < 34 else [],
            }
            for minute in range(40)
        ]
        test = {
            'interval': '1m',
            'promql_expr_test': checks,
            'input_series': [{'series': name, 'values': values} for name, values in series.items()],
        }
        file = write_text(world.folder / 'test.yml', json.dumps({'rule_files': [str(FILES / 'alerts.yml')], 'tests': [test]}))
        subprocess.run(['promtool', 'test', 'rules', file], check=True)


class Monitoring(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Only a broker with a bucket has the metrics of the tier.
        world.log.stop()
        (world.folder / 'bucket').mkdir()
        world.log.process.command += ['--remote-url', str(world.folder / 'bucket')]
        world.log.start()
        (cls.site,) = world.start_sites('house-1')
        world.commit('billing', 'climate', [0, 0, 0])
        world.produce('edgelog.fleet', [report('full', seen=now_ms() + 3_600_000, state='full')])
        world.topic('edgelog.watch', [{'key': 'state', 'value': '{}'}, {'key': 'site/full', 'value': '{"overfull":true}'}])
        world.topic('edgelog.alerts', [{'key': 'alarm/1', 'value': '{"id":1,"open":true,"kind":"alarm","subject":"Smoke"}'}])
        cls.streams = world.start_streams()
        world.start_console('--workers', f'{world.start_connect("doors")},{cls.streams}')
        shutil.copy(FILES / 'alerts.yml', world.folder)
        settings = (FILES / 'prometheus.yml').read_text().replace('8090', str(world.console.port)).replace('15s', '3s')
        settings = settings.replace('127.0.0.1:9292', world.log.admin.removeprefix('http://'))
        world.start(
            'prometheus',
            'prometheus',
            '--config.file',
            write_text(world.folder / 'prometheus.yml', settings),
            '--storage.tsdb.path',
            world.folder / 'tsdb',
            '--web.listen-address',
            PROMETHEUS,
        )
        until(lambda: query('edgelog_fleet_agent_backlog_events{agent="house-1"}'), 'the site is scraped')

    def test_promtool_accepts_metrics_and_rules(self):
        subprocess.run(['promtool', 'check', 'config', FILES / 'prometheus.yml'], check=True)
        subprocess.run(['promtool', 'check', 'metrics'], input=world.page('metrics')[1], text=True, check=True)
        subprocess.run(
            ['promtool', 'check', 'metrics'], input=get(f'http://{self.streams}/metrics', SECONDS)[1], text=True, check=True
        )

    def test_every_query_of_the_dashboard_returns_data(self):
        for panel in json.loads((FILES / 'dashboard.json').read_text())['panels']:
            for target in panel['targets']:
                expression = target['expr'].replace('$instance', '.+').replace('$__rate_interval', '1m')
                until(lambda expression=expression: query(expression), panel['title'])

    def test_every_rule_reads_metrics_that_exist_and_names_cause_and_remedy(self):
        for rule in yaml.safe_load((FILES / 'alerts.yml').read_text())['groups'][0]['rules']:
            self.assertEqual(set(rule['annotations']), {'summary', 'cause', 'remedy'})
            for name in re.findall(r'(?:edgelog|kafka)_\w+', rule['expr']):
                until(lambda name=name: query(name), name)

    def test_an_offline_site_fires_its_alert(self):
        self.assertEqual(firing('EdgelogSiteOffline') + firing('EdgelogEventsLost'), [])
        self.site.link.cut()
        world.produce('edgelog.gaps', [{'value': '{"agent":"full","reason":"log_lost","stream":"*"}'}])
        until(lambda: firing('EdgelogSiteOffline') == ['house-1'], 'the alert fires', 60 + SECONDS)
        self.assertEqual((firing('EdgelogSiteLogFull'), len(firing('EdgelogEventsLost'))), (['full'], 1))
        self.site.link.restore()
        until(lambda: not firing('EdgelogSiteOffline'), 'the alert ends', 2 * SECONDS)


def setup_module():
    if not shutil.which('prometheus') or not shutil.which('promtool'):
        harness.skip('install prometheus')
