"""An answer names the events that the lake never got, and owes nothing to another building's events."""

import json
import time

import pytest
from procs import write_text

from tests.console.browser import Browser, require_browser
from tests.lake.union import Follower
from tests.lake.union_test import DAY_MS, UnionTest, readings
from tests.support.estate import password_of
from tests.support.harness import until

pytestmark = pytest.mark.full


class Answers(UnionTest):
    def test_a_hole_is_named_after_the_lake_has_resumed_and_only_for_its_period(self):
        world, began = self.world, int(time.time() * 1000) - 6 * DAY_MS
        days = [readings([n], timestamp=began + n * DAY_MS)[0] for n in range(6)]
        stamps = [time.strftime('%Y-%m-%dT%H:%M', time.gmtime(day['timestamp'] // 1000)) for day in days]
        lake = self.archive(days[:2])
        lake.process.stop()
        world.produce('climate', days[2:])
        world.trim('climate', {0: 3})
        lake.start().catch_up('climate')
        world.trim('climate')

        named = f'of climate between {stamps[1]}Z and 20.* are missing: the log deleted'
        for path in ('messages', 'series'):
            self.assertRegex(world.api(f'topics/climate/{path}', 'admin', key='north/hall')['missing']['text'], named)
        self.assertRegex(world.api('topics/climate/csv', 'admin', 503)['error'], named)
        steps = [*world.steps('topics/climate/csv', 'admin', partial='true')]
        self.assertEqual(sum(step['events'] for step in steps), 5)
        self.assertRegex(steps[0]['missing']['text'], named)
        asked = world.run('query', 'SELECT count(*) AS n FROM climate', '--json')
        self.assertEqual((asked.returncode, asked.stdout), (1, ''))
        self.assertRegex(asked.stderr, named)
        self.assertEqual(world.ask('SELECT count(*) AS n FROM climate', '--partial'), [{'n': 5}])
        self.assertEqual(len(Follower(world, 'climate').catch_up()), 5)

        for period in ({'from_ms': began, 'to_ms': began + 1}, {'from_ms': began + 4 * DAY_MS}):
            for path in ('messages', 'series', 'csv'):
                self.assertNotIn('missing', world.api(f'topics/climate/{path}', 'admin', key='north/hall', **period))
        for flags in (('--to', '132h'), ('--from', '36h')):
            asked = world.run('query', 'SELECT count(*) AS n FROM climate', '--json', *flags)
            self.assertEqual((asked.returncode, json.loads(asked.stdout)), (0, {'n': 1}))
            self.assertNotIn('missing', asked.stderr)
        world.import_file(write_text(self.folder / 'lost.csv', f'time,device,n\n{stamps[2]}:00Z,roof,2\n'), 'north', 'climate')

        world.produce('climate', [{'key': 'north/new', 'value': '{"energy_wh":1}', 'timestamp': began + 5 * DAY_MS}])
        meter = {'meter': 'north/new', 'topic': 'climate', 'by': 'day', 'zone': 'UTC'}
        until(lambda: world.api('sites', 'admin', text='north')['sites'], 'the console knows the site')
        self.assertRegex(world.api('use/north', 'admin', **meter)['missing'], named)
        self.assertEqual(world.api('use/north', 'admin', since=stamps[5][:10], **meter)['missing'], '')

    @pytest.mark.needs('axe_core')
    def test_the_page_saves_what_exists_under_a_name_that_says_so(self):
        require_browser()
        self.archive(readings(range(3))).process.stop()
        self.world.produce('climate', readings([3]))
        page, file = Browser(self.folder / 'profile', self.folder), self.folder / 'climate-UTC-incomplete.csv'
        self.addCleanup(page.driver.quit)
        page.driver.get(f'{self.world.console.url}/#/topics/climate?tab=table&tz=UTC')
        page.tab_to('input[name=user]', f'admin\t{password_of("admin")}\n')
        page.shows('are missing')
        page.tab_to('[name=download]')
        until(file.exists, 'the file is saved')
        self.assertEqual(len(file.read_text().splitlines()), 2)
        self.assertIn('are missing', page.run('return document.querySelector(".download").innerText'))
        page.driver.get(f'{self.world.console.url}/#/topics/climate?tab=chart&from=365d')
        page.shows('are missing[^]*1 value')
        self.assertTrue(page.run('return document.querySelector(".plot .gap").getAttribute("d")'))

    def test_a_neighbours_fields_device_and_event_time_change_no_answer(self):
        world, now_ms = self.world, int(time.time() * 1000)

        def event(key, age_days=0, **fields):
            return {'key': key, 'value': json.dumps(fields), 'timestamp': now_ms - age_days * DAY_MS}

        def answers():
            since = time.strftime('%Y-%m-%d', time.gmtime(now_ms // 1000 - 86_400))
            return [
                world.ask(f"SELECT count(t_c) AS n FROM climate WHERE site = 'north' AND {condition}")
                for condition in ("device = 'hall'", f"event_time >= '{since}'")
            ]

        lake = self.archive(
            [event('north/roof', 4, t_c='E01'), event('north/hall', t_c=21), event('north/hall', t_c='unavailable')]
        )
        self.assertEqual(answers(), [[{'n': 1}]] * 2)
        world.produce('climate', [event('south/hub', device='pump', event_time='2001-02-03', t_c=5)])
        lake.catch_up('climate')
        world.trim('climate')
        self.assertEqual(answers(), [[{'n': 1}]] * 2)
        for own in ("device_text = 'pump'", "event_time_text < '2002-01-01'"):
            self.assertEqual(world.ask(f"SELECT t_c FROM climate WHERE site = 'south' AND {own}"), [{'t_c': 5}])
