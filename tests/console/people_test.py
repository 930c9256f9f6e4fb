"""People log in to the console as themselves, a viewer sees only its sites, and the audit trail has every look."""

import csv
import io
import json
import unittest
from functools import partial
from unittest import mock

import pytest
from procs import write_text

from tests.support.estate import (
    BASE,
    EVENTS_TOKEN,
    PROXY_SECRET,
    SOUTH,
    STATE_TOKEN,
    basic,
    bearer,
    estate,
    found_in,
    password_of,
)
from tests.support.world import until

pytestmark = [pytest.mark.again('apache_kafka', '--log', 'apache-kafka'), pytest.mark.usefixtures('furnished_estate')]

OWN, REFUSED = 'shows the own site', 'is refused'
# What a viewer gets from each route: the names for its *, and a text that the first answer must hold.
RULES = {
    '/metrics': (OWN, [], 'north'),
    '/api/v1/routes': (OWN, [], 'routes'),
    '/api/v1/overview': (OWN, [], 'north'),
    '/api/v1/sites': (OWN, [], 'north'),
    '/api/v1/sites/*': (OWN, ['north', 'south'], 'serving'),
    '/api/v1/agents': (OWN, [], 'north'),
    '/api/v1/agents/*': (OWN, ['north', 'south'], 'climate'),
    '/api/v1/losses': (OWN, [], 'north'),
    '/api/v1/losses/*': (OWN, ['north', 'south'], 'complete_until_ms'),
    '/api/v1/alarms': (OWN, [], 'Smoke'),
    '/api/v1/alerts': (OWN, [], 'north'),
    '/api/v1/devices': (OWN, [], 'north/lobby'),
    '/api/v1/devices/csv': (OWN, [], '21.5'),
    '/api/v1/logbook/*': (OWN, ['north', 'south'], 'lacks_rights'),
    '/api/v1/logbook-csv/*': (OWN, ['north', 'south'], 'event_time'),
    '/api/v1/meters/*': (OWN, ['north', 'south'], 'meters'),
    '/api/v1/use': (OWN, [], 'north'),
    '/api/v1/use/*': (OWN, ['north', 'south'], 'bars'),
    '/api/v1/use-csv': (OWN, [], 'north'),
    '/api/v1/use-csv/*': (OWN, ['north', 'south'], 'kWh'),
    '/api/v1/commands': (OWN, [], 'commands'),
    '/api/v1/topics': (OWN, [], 'climate'),
    **{
        f'/api/v1/topics/*{part}': (OWN, ['climate', 'doors', 'edgelog.dead-letters', 'edgelog.fleet', 'edgelog.audit'], text)
        for part, text in (('', 'climate'), ('/messages', '21.5'), ('/csv', '21.5'), ('/series', 'points'))
    },
    '/api/v1/topics/*/settings': (REFUSED, ['climate'], ''),
    '/api/v1/groups/*': (REFUSED, ['edgelog-gateway'], ''),
    '/api/v1/queries/*': (REFUSED, ['any'], ''),
    **{f'/api/v1/{name}': (REFUSED, [], '') for name in ('flow', 'groups', 'connectors', 'queries', 'lake', 'audit')},
}
# Caretaker walks these.
ACTS = [f'/api/v1/acts/{name}' for name in ('acknowledge', 'mute', 'unmute', 'name', 'meter', 'limit', 'unlimit')]
QUERIES = [
    {},
    {'values': 1, 'show': 'all'},
    {'text': 'sou'},
    {'text': 'Mall'},
    {'site': 'south', 'values': 1},
    {'key': 'south/vault', 'field': 'temperature_c', 'values': 1},
    {'label': 'region=south'},
]


def events_of(user, topic='climate', **query):
    """Follows the cursor, since an answer ends early when the log is slow."""
    step = estate.api(f'topics/{topic}/messages', user, **{'limit': 200, **query})
    return step['messages'] + (events_of(user, topic, **{**query, 'cursor': step['next']}) if step['next'] else [])


class Viewer(unittest.TestCase):
    def test_no_route_shows_a_trace_of_the_other_site(self):
        self.assertCountEqual(estate.api('routes', 'caretaker')['routes'], [*RULES, *ACTS], 'every route needs a rule here')
        seen_by_admin = ''
        for route, (rule, names, expected) in RULES.items():
            paths = [route.replace('*', name) for name in names] or [route]
            for path, query in ((path, query) for path in paths for query in QUERIES):
                with self.subTest(path=path, query=query):
                    status, text = estate.request(path, basic('caretaker'), **query)
                    self.assertEqual(status, 403 if rule == REFUSED else 200 if path == paths[0] else 404, text)
                    if rule == OWN and path == paths[0] and not query:
                        self.assertIn(expected, text)
                    if status != 404:  # A 404 repeats the name that was asked for.
                        # Alice is in the north, but in a topic outside the scope.
                        self.assertEqual(found_in(text, (*SOUTH, 'Alice', 'token-of-the-lake')), [])
            seen_by_admin += ''.join(estate.request(path, basic('admin'), values=1)[1] for path in paths)
        self.assertEqual(found_in(seen_by_admin, (*SOUTH, 'Alice')), [*SOUTH, 'Alice'])

    def test_counts_and_offsets_tell_nothing_of_the_other_site(self):
        overview = estate.api('overview', 'caretaker')
        self.assertEqual(
            (
                overview['sites']['agents'],
                overview['devices']['devices'],
                overview['losses']['dead_letters'],
                overview['history'],
                overview['nodes'],
            ),
            (1, 3, 1, [], []),
        )
        self.assertEqual(estate.api('devices', 'caretaker')['counts']['all'], 3)
        self.assertEqual(
            [(t['name'], t['events'], t['bytes']) for t in estate.api('topics', 'caretaker', show='all')['topics']],
            [('climate', None, None)],
        )
        found, ends, cursor = [], set(), ''
        while cursor or not found:
            step = estate.api('topics/climate/messages', 'caretaker', limit=7, cursor=cursor)
            self.assertEqual((step['scanned'], step['remaining']), (0, int(bool(step['next']))))
            self.assertNotIn(step['end'], ends)
            found, ends, cursor = found + step['messages'], ends | {step['end']}, step['next']
        self.assertEqual(len({event['offset'] for event in found if event['offset'] > 1000}), 31)
        altered = step['end'][:-1] + ('y' if step['end'].endswith('x') else 'x')
        for query in ({'cursor': 'k'}, {'after': altered}, {'from_offset': 5}, {'partition': 0}):
            estate.api('topics/climate/messages', 'caretaker', 400, **query)

    def test_a_hidden_name_looks_like_an_absent_one(self):
        for path, hidden in (('agents/{}', 'south'), ('topics/{}', 'doors'), ('topics/{}/messages', 'doors')):
            answers = [estate.api(path.format(name), 'caretaker', 404)['error'].replace(name, '') for name in (hidden, 'nothing')]
            self.assertEqual(*answers)

    def test_a_search_for_a_neighbour_reads_nothing(self):
        """Its duration would tell how much the neighbour sends. A step without events shows whether anything is to be read."""

        def remaining(**query):
            return estate.api('topics/climate/messages', 'caretaker', limit=0, **query)['remaining']

        for site, expected in (('north', 1), ('south', 0), ('nothing', 0)):
            self.assertEqual(
                [remaining(key=f'{site}/'), remaining(key=site, whole_key=1), remaining(key=site, with_parts=1)],
                [expected] * 3,
                site,
            )
        chart = estate.api('topics/climate/series', 'caretaker', keys='north/lobby\nsouth/vault', field='temperature_c')
        self.assertEqual([bool(series['points']) for series in chart['series']], [True, False])

    def test_names_and_patterns_choose_sites_and_no_pattern_reaches_internal_topics(self):
        estate.add_user('porter', 'viewer', '--sites', 'east,s*th', '--topics', '*')
        self.assertEqual([agent['name'] for agent in estate.api('agents', 'porter')['agents']], ['south'])
        self.assertEqual([json.loads(event['value'])['person'] for event in events_of('porter', 'doors')], ['Mallory'])
        self.assertEqual([t['name'] for t in estate.api('topics', 'porter', show='all')['topics']], ['climate', 'doors'])

    def test_a_viewer_reads_nothing_over_kafka_and_combines_with_nothing(self):
        estate.edgelog('user', 'add', '*', '--role', 'reader', '--topics', 'climate', '--no-password')
        self.addCleanup(estate.edgelog, 'user', 'remove', '*', '--yes')
        self.assertIn('lacks the right', estate.edgelog('consume', 'climate', user='caretaker', code=1))
        self.assertIn(
            'may not manage',
            estate.edgelog('user', 'add', 'caretaker', '--role', 'viewer', '--sites', '*', user='caretaker', code=1),
        )
        for user, flags in (
            ('caretaker', '--role reader --topics climate'),
            ('console', '--role viewer --sites north'),
            ('new', '--role viewer,auditor --sites north'),
        ):
            self.assertIn('combines with no other', estate.edgelog('user', 'add', user, *flags.split(), code=2))
        for flags in (
            '--role viewer',
            '--role viewer --sites region=',
            '--role viewer --sites north --topics edgelog.fleet',
            '--role reader --topics edgelog.audit',
            '--role reader --topics doors --sites north',
        ):
            estate.edgelog('user', 'add', 'new', *flags.split(), code=2)
        estate.add_user('promoted', 'viewer', '--sites', 'north')
        estate.add_user('promoted', 'reader', '--topics', 'doors', '--replace')
        self.assertIn('Alice', estate.edgelog('consume', 'doors', user='promoted'))

    def test_whatever_a_sender_calls_itself_its_events_stay_its_own(self):
        estate.edgelog('produce', 'climate', '--key', 'north/planted', lines='{"by":"Mallory"}\n')
        estate.agents['south'].stop()
        estate.start_agent('south', site='north')
        estate.send(
            'south',
            {'stream': 'climate', 'device': 'vault', 'temperature_c': 77.5, 'smoke': True},
            {'stream': 'climate', 'device': 'lobby-smoke', 'smoke': False},
            {'stream': 'climate'},
            'no object',
        )
        until(lambda: 'edgelog agent move south --site north' in estate.status(), 'the claim is reported')
        until(lambda: estate.has_fault('south', site=''), 'the operators are told of the claim')
        until(lambda: events_of('admin', key='north/vault'), 'the southern event under the northern name')
        until(lambda: estate.api('alarms', 'admin')['matching'] == 5, 'its alarm')
        self.assertEqual(estate.api('alarms', 'caretaker')['matching'], 2)
        self.assertEqual(len(events_of('caretaker')), 31)
        self.assertEqual(len(estate.api('devices', 'caretaker')['devices']), 3)
        for path in (
            'devices',
            'devices/csv',
            'overview',
            'agents/north',
            'sites/north',
            'topics/climate/csv',
            'alarms',
            'alerts',
        ):
            text = json.dumps(estate.api(path, 'caretaker', values=1))
            self.assertEqual(found_in(text, SOUTH), [], path)
        estate.agents['south'].stop()
        estate.start_agent('south')


class Sites(unittest.TestCase):
    def test_a_move_says_who_gains_and_loses_and_is_recorded(self):
        estate.edgelog('agent', 'move', 'box', '--site', 'Old mill')
        estate.add_user('fitter', 'viewer', '--sites', 'box')
        estate.add_user('miller', 'viewer', '--sites', 'Old mill')
        told = 'Site Old mill: no longer seen by fitter; box leaves it\nSite farm: now seen by fitter; box serves it\n'
        for command in ('invite box --replace --site=farm --dry-run', 'move box --site farm --dry-run', 'move box --site farm'):
            self.assertIn(told, estate.run('agent', *command.split()).stderr, command)
        mill = json.loads(estate.edgelog('site', 'describe', 'Old mill', '--json'))
        self.assertEqual((mill['state'], mill['former_agents'], mill['viewers']), ('closed', ['box'], ['miller']))
        self.assertEqual(estate.edgelog('site', 'list', '--names', '--label', 'region=north').split(), ['north'])
        estate.await_entry(action='change-site', site='farm', user='admin', detail='now seen by fitter')
        self.assertEqual(json.loads(estate.edgelog('site', 'describe', 'box', '--json'))['name'], 'farm')
        estate.edgelog('site', 'describe', 'nowhere', code=1)
        estate.edgelog('agent', 'move', 'box', code=2)

    def test_an_invitation_records_the_site_and_labels_say_who_gains(self):
        folder = estate.folder / 'enrol'
        self.assertEqual(estate.start('init', estate.bin / 'edgelog-enrol', 'init', 'localhost', '--dir', folder).child.wait(), 0)
        invited = estate.run('agent', 'invite', '--dir', folder, 'new-box', '--site', 'depot', '--code-only')
        self.assertRegex(invited.stdout, r'^EL1-\S+\n$')
        self.assertEqual(json.loads(estate.edgelog('site', 'describe', 'depot', '--json'))['state'], 'invited')
        estate.await_entry(action='invite', site='depot', detail='agent new-box')
        estate.add_user('eastern', 'viewer', '--sites', 'region=east')
        fleet = write_text(estate.folder / 'fleet/sites.csv', 'agent,bundle,region\nnew-box,,east\n').parent
        for flags in (['--dry-run'], []):
            told = estate.run('fleet', 'apply', fleet, '--dir', folder, *flags).stderr
            self.assertIn('Site depot: now seen by eastern; label region: none -> east', told)
            self.assertIn('no row for north, south', told)
        self.assertEqual(len(estate.await_entry(action='change-site', site='depot', detail='now seen by eastern')), 1)
        estate.edgelog('agent', 'forget', 'new-box', '--yes')
        until(lambda: [site['state'] for site in estate.api('sites', 'eastern')['sites']] == ['closed'], 'it keeps its viewer')

    def test_a_viewers_command_raises_no_alert(self):
        self.assertIn('not in the audit trail', estate.edgelog('alert', 'ack', 'north', user='caretaker', code=1))
        self.assertNotIn('User:caretaker', estate.status())

    def test_the_trail_says_who_saw_a_building(self):
        events_of('caretaker')
        events_of('admin', text='anywhere')
        for site, users in (('north', {'caretaker', 'admin'}), ('south', {'admin'})):
            seen = {entry['user'] for entry in estate.trail('--site', site, '--action', 'search')}
            self.assertEqual(seen & {'caretaker', 'admin'}, users)


class Logins(unittest.TestCase):
    def test_a_password_alone_is_no_role(self):
        estate.add_user('billing', 'reader', '--topics', '*')
        for user in ('billing', 'console', 'dpo'):
            estate.api('agents', user, 403)
        estate.api('agents', basic('caretaker', 'wrong'), 401)
        estate.api('agents', {}, 401)
        estate.api('audit', bearer(EVENTS_TOKEN), 403)
        estate.api('topics/edgelog.audit/messages', bearer(EVENTS_TOKEN), 403)

    def test_a_session_stays_dead_when_its_user_returns_with_the_same_password(self):
        def sign_in():
            estate.add_user('returns', 'viewer', '--sites', 'north', '--topics', '*')
            return until(lambda: estate.post('login', user='returns', password=password_of('returns'))[1].get('token'), 'a login')

        token = sign_in()
        estate.edgelog('user', 'remove', 'returns', '--yes')
        sign_in()
        until(lambda: estate.request('/api/v1/sites', bearer(token))[0] == 401, 'the session has ended')
        estate.api('sites', 'returns')

    def test_that_holds_for_a_console_that_logs_in_by_plain(self):
        if not estate.ours:
            self.skipTest("Apache Kafka's PLAIN knows no user that is added later")
        with mock.patch.object(estate.log, 'mechanism', 'PLAIN'):
            estate.add_user('plain', 'console', '--topics', '*')
            console = estate.start_console(BASE + 805, '--logins', '--sessions', estate.folder / 'plain', user='plain')

        def sign_in():
            estate.add_user('phone', 'viewer', '--sites', 'north', '--topics', '*')
            body = json.dumps({'user': 'phone', 'password': password_of('phone'), 'stay': True}).encode()
            ask = partial(estate.request, '/api/v1/login', {'Content-Type': 'application/json'}, body, console)
            return until(lambda: json.loads(ask()[1]).get('token'), 'a login')

        token = sign_in()
        self.assertEqual(estate.request('/api/v1/sites', bearer(token), console=console)[0], 200)
        console.stop()
        estate.edgelog('user', 'remove', 'phone', '--yes')
        console.start()
        sign_in()
        self.assertEqual(estate.request('/api/v1/sites', bearer(token), console=console)[0], 401)

    def test_the_shared_tokens_keep_working(self):
        self.assertTrue(events_of(bearer(EVENTS_TOKEN), 'doors'))
        self.assertEqual(len(estate.api('agents', bearer(STATE_TOKEN))['agents']), 2)
        estate.api('devices', bearer(STATE_TOKEN), 403)
        for number in range(320):  # more than a person may ask for in a minute
            estate.api('devices', bearer(EVENTS_TOKEN), key=f'north/{number}')
        estate.await_entry(user='(events token)', action='search', topic='doors')

    def test_a_session_ends_with_its_logout(self):
        login = {'user': 'caretaker', 'password': password_of('caretaker')}
        self.assertEqual(estate.post('login', {'Content-Type': 'text/plain'}, **login)[0], 415)
        session = bearer(estate.post('login', **login)[1]['token'])
        self.assertEqual(estate.api('overview', session)['user'], 'caretaker')
        estate.post('logout', session)
        estate.api('overview', session, 401)
        estate.await_entry(user='caretaker', action='logout', address='127.0.0.1')

    def test_guessing_is_slowed_down_and_summed_up(self):
        until(lambda: estate.post('login', user='my-password-by-mistake', password='guess')[0] == 429, 'a refusal to try')
        self.assertEqual(len(estate.await_entry(action='failed-login', user='', detail='', address='127.0.0.1')), 1)
        self.assertNotIn('by-mistake', json.dumps(estate.trail()))

    def test_only_the_proxy_names_a_user(self):
        estate.edgelog('user', 'add', 'ada@example.org', '--role', 'viewer', '--sites', 'north', '--no-password')
        forwarded = {'X-Forwarded-User': 'ada@example.org', 'X-Forwarded-For': '192.0.2.1, 192.0.2.7'}
        estate.api('agents', forwarded, 401)
        estate.api('agents', {**forwarded, **basic('', 'not-the-secret')}, 401)
        for name in ('admin', 'stranger', '*'):
            estate.api('agents', basic(name, PROXY_SECRET), 403)
        for headers in ({**forwarded, **basic('', PROXY_SECRET)}, basic('ada@example.org', PROXY_SECRET)):
            self.assertEqual([agent['name'] for agent in estate.api('agents', headers)['agents']], ['north'])
        estate.await_entry(user='ada@example.org', action='login', address='192.0.2.7')
        estate.api('audit', basic('dpo', PROXY_SECRET), 403)
        self.assertTrue(estate.api('audit', {**basic('dpo', PROXY_SECRET), 'X-Edgelog-Password': password_of('dpo')})['entries'])


class Trail(unittest.TestCase):
    def test_it_names_topic_site_period_and_field_but_no_value(self):
        estate.add_user('inspector', 'viewer', '--sites', 'north', '--topics', 'doors,climate')
        for _ in range(5):
            self.assertTrue(events_of('inspector', 'doors', text='Alice', key='north/lobby-door', from_ms=1_700_000_000_000))
        estate.api('topics/doors/csv', 'inspector', columns='{"Alice":0}')
        estate.api('topics/climate/series', 'inspector', key='north/lobby', field='temperature_c')
        estate.api('topics/climate/series', 'inspector', key='north/lobby', field='Alice')
        search, download = estate.trail('--user', 'inspector', '--topic', 'doors', '--from', '30d')
        self.assertEqual(
            [search[name] for name in ('action', 'site', 'from_ms', 'address', 'writer')],
            ['search', 'north', 1_700_000_000_000, '127.0.0.1', 'User:console' if estate.ours else ''],
        )
        self.assertEqual(download['action'], 'download')
        estate.await_entry(user='inspector', action='chart', fields='temperature_c')
        for word in ('Alice', 'lobby', 'horse-battery', EVENTS_TOKEN):
            self.assertNotIn(word, json.dumps(estate.trail()))
        rows = list(csv.DictReader(io.StringIO(estate.edgelog('audit', '--user', 'inspector', '--topic', 'doors', '--csv'))))
        self.assertEqual([row['action'] for row in rows], ['search', 'download'])

    def test_a_prefix_that_may_match_several_sites_names_none(self):
        events_of('admin', key='north*', to_ms=1)
        estate.await_entry(user='admin', action='search', to_ms=1, site='')

    def test_the_page_reads_it_in_steps_with_the_auditors_login(self):
        for _ in range(3):
            events_of('admin', text=str(_))
        ids, cursor = [], ''
        while cursor is not None:
            page = estate.api('audit', 'dpo', user='admin', action='search', limit=2, cursor=cursor)
            ids, cursor = ids + [entry['id'] for entry in page['entries']], page['next']
        self.assertEqual(ids[::-1], [entry['id'] for entry in estate.trail('--user', 'admin', '--action', 'search')])
        if estate.ours:
            estate.await_entry(user='dpo', action='read', topic='edgelog.audit')

    def test_wildcards_and_prefixes_do_not_reach_it(self):
        estate.add_user('greedy', 'reader,writer', '--topics', '*,edgelog.*')
        self.assertNotIn('edgelog.audit', estate.edgelog('topic', 'list', '--show', 'all', '--names', user='greedy'))
        for user in ('greedy', 'console', 'gateway'):
            self.assertIn('lacks the right', estate.edgelog('consume', 'edgelog.audit', user=user, code=1))
        for user in ('greedy', 'dpo'):
            self.assertIn('lacks the right', estate.edgelog('produce', 'edgelog.audit', user=user, lines='{}\n', code=1))
        self.assertIn('role auditor', estate.edgelog('audit', user='greedy', code=1))
        estate.add_user('greedy', 'auditor')
        self.assertIn('console', estate.edgelog('audit', user='greedy'))

    def test_the_broker_stamps_the_writer(self):
        if estate.ours:
            estate.edgelog(
                'produce',
                'edgelog.audit',
                '--header',
                'edgelog.writer=Broker:1',
                user='console',
                lines='{"source":"broker","action":"delete-topic","user":"=framed","time_ms":1}\n',
            )
            estate.await_entry(user='=framed', source='forged', writer='User:console')
            self.assertIn("'=framed", estate.edgelog('audit', '--user', '=framed', '--csv'))

    def test_a_console_without_the_right_shows_no_events_except_as_released(self):
        estate.add_user('older', 'watch', '--topics', '*')  # It has the rights of a console of 0.4.
        released = estate.start_console(BASE + 802, user='older')
        strict = estate.start_console(BASE + 803, '--logins', user='older')
        self.assertEqual(estate.request('/api/v1/topics/doors/messages', bearer(EVENTS_TOKEN), console=released)[0], 200)
        for console, headers in ((released, basic('caretaker')), (strict, bearer(EVENTS_TOKEN))):
            for path in ('topics/climate/messages', 'topics/climate/csv', 'devices'):
                status, text = estate.request(f'/api/v1/{path}', headers, console=console)
                self.assertEqual((status, 'audit trail cannot be written' in text), (503, True), text)
            self.assertEqual(estate.request('/api/v1/agents', headers, console=console)[0], 200)
        if estate.ours:
            self.assertIn('audit', [alert['kind'] for alert in json.loads(estate.status())['alerts']])
        for console in (released, strict):
            console.stop()


class Caretaker(unittest.TestCase):
    """It comes late, because it ends alarms."""

    @classmethod
    def setUpClass(cls):
        for site in ('north', 'south'):
            estate.add_user(f'of-{site}', 'caretaker', '--sites', site, '--topics', 'climate')

    def act(self, act, status=200, user='of-north', /, **form):
        got, answer = estate.post(f'acts/{act}', basic(user), **form)
        self.assertEqual(got, status, (act, form, answer))

    def alarm(self, site, title):
        return next((one['id'] for one in estate.api('alarms', f'of-{site}')['alarms'] if one['title'] == title), None)

    def mutes(self, site='north'):
        return estate.api(f'sites/{site}', 'admin')['mutes']

    def test_nobody_comes_to_act_at_a_site_that_was_given_for_viewing(self):
        for user, role in (('of-north', 'viewer'), ('caretaker', 'caretaker')):
            self.assertIn(
                'acts at all of its sites', estate.edgelog('user', 'add', user, '--role', role, '--sites', 'south', code=2)
            )

    def test_every_act_needs_the_role_the_site_and_the_trail(self):
        limit = {'key': 'south/vault', 'field': 'temperature_c', 'test': 'above', 'limit': 99}
        self.act('mute', 200, 'of-south', site='south', for_ms=3_600_000, why='drill')
        self.act('limit', 200, 'of-south', **limit)
        mute = until(lambda: self.mutes('south'), 'the mute')[0]['id']
        rule = until(lambda: estate.api('devices', 'admin', key='south/vault')['limits'], 'the limit')[0]['id']
        door, why = self.alarm('south', 'Door forced'), {'for_ms': 60_000, 'why': 'x'}
        forms = [
            ('acknowledge', {'id': door}),
            ('mute', {'site': 'south', **why}),
            ('mute', {'id': door, **why}),
            ('mute', {'key': 'south/vault-smoke', 'alarm': 'Smoke', **why}),
            ('unmute', {'id': mute}),
            ('meter', {'site': 'south', 'key': 'south/vault', 'topic': 'climate', 'field': 'energy_wh', 'set': False}),
            ('name', {'key': 'south/vault', 'name': 'x'}),
            ('limit', limit),
            ('unlimit', {'key': 'south/vault', 'id': rule}),
        ]
        self.assertCountEqual({f'/api/v1/acts/{act}' for act, _ in forms}, ACTS)
        estate.add_user('no-trail', 'watch', '--topics', '*')  # It may write the acts, but not the trail.
        unrecorded = estate.start_console(BASE + 804, '--logins', user='no-trail')
        self.addCleanup(unrecorded.stop)
        as_json = {'Content-Type': 'application/json'}
        for act, form in forms:
            with self.subTest(act=act, form=form):
                self.act(act, 404, **form)
                for headers in (basic('caretaker'), basic('dpo'), bearer(EVENTS_TOKEN), bearer(STATE_TOKEN)):
                    self.assertEqual(estate.post(f'acts/{act}', headers, **form)[0], 403)
                self.assertEqual(estate.post(f'acts/{act}', **form)[0], 401)
                self.assertEqual(estate.post(f'acts/{act}', {**basic('of-south'), 'Content-Type': 'text/plain'}, **form)[0], 415)
                estate.api(f'acts/{act}', 'of-south', 405)
                until(
                    lambda act=act, form=form: (
                        'audit trail cannot be written'
                        in estate.request(
                            f'/api/v1/acts/{act}', {**basic('of-south'), **as_json}, json.dumps(form).encode(), unrecorded
                        )[1]
                    ),
                    act,
                )
        self.assertNotIn('/name/south', estate.edgelog('consume', 'edgelog.devices'))
        self.assertEqual((self.alarm('south', 'Door forced'), len(self.mutes('south'))), (door, 1))

    def test_an_acknowledgement_ends_only_what_is_not_on(self):
        self.act('acknowledge', 403, id=self.alarm('north', 'Smoke'))
        door = self.alarm('north', 'Door forced')
        self.act('acknowledge', 400, id=door, note='two\nlines')
        self.act('acknowledge', id=door, note='The wind')
        until(lambda: not self.alarm('north', 'Door forced'), 'the alarm ends')
        self.assertIn(
            ('of-north', 'The wind'),
            [(one['acknowledged_by'], one['note']) for one in estate.api('alerts', 'caretaker')['alerts']],
        )
        estate.await_entry(user='of-north', action='acknowledge', site='north', detail=door)

    def test_taking_smoke_leaves_it_open_and_shows_who_is_on_it(self):
        smoke = self.alarm('north', 'Smoke')
        self.act('acknowledge', 404, 'of-south', id=smoke, take=True)
        self.act('acknowledge', id=smoke, take=True)
        until(
            lambda: (smoke, 'of-north') in [(one['id'], one['taken_by']) for one in estate.api('alarms', 'admin')['alarms']],
            'the others see it',
        )
        estate.await_entry(user='of-north', action='acknowledge', site='north', detail='took Smoke')

    def test_an_alarm_names_its_device_without_the_right_to_its_topic(self):
        found = until(lambda: estate.api('alerts', 'of-south', values=1, text='vault-door')['alerts'], 'the search finds it')
        self.assertEqual([(one['device_key'], 'event' in one) for one in found], [('south/vault-door', False)])
        self.assertEqual(estate.api('alerts', 'of-north', values=1, text='vault-door')['alerts'], [])
        self.assertEqual(estate.api('alerts', 'of-south', text='vault-door')['alerts'], [])

    def test_the_trail_counts_a_download_once_and_has_a_seek(self):
        estate.add_user('collector', 'viewer', '--sites', 'south', '--topics', 'doors')
        first = estate.api('topics/doors/csv', 'collector')
        for _ in range(3):
            estate.api('topics/doors/csv', 'collector', until=first['end'], cursor=first['end'])
        estate.edgelog('group', 'seek', 'billing', '--topic', 'doors', '--to', 'start', '--yes')
        estate.await_entry(action='seek', detail='group billing')
        estate.console.stop()  # It writes its sums of repeats.
        estate.console.start()
        self.assertEqual([one['count'] for one in estate.await_entry(user='collector', action='download')], [1])

    def test_the_trail_says_which_rule_was_set_for_which_sites(self):
        rule = 'device', 'set', '*/vault*', '--field', 'gas'
        estate.edgelog(*rule, '--alarm', 'none')
        estate.await_entry(action='change-device', site='south, *', detail='set the rule gas is no alarm')
        estate.edgelog(*rule, '--remove')
        estate.await_entry(action='change-device', detail='removed the rule gas is no alarm')
        listed = estate.edgelog('audit', '--site', 'south', '--action', 'change-device')
        self.assertEqual((listed.count('gas is no alarm'), listed.count('vault')), (2, 0))

    def test_a_mute_is_told_and_leaves_the_operators_alone(self):
        estate.edgelog('alert', 'mute', 'north', '--for', '7d', '--why', 'works')
        self.act('mute', 400, site='north', for_ms=86_400_001, why='holiday')
        self.act('mute', site='north', for_ms=3_600_000, why='drill')
        until(lambda: len(self.mutes()) == 2, 'both mutes')
        until(lambda: 'of-north has muted all alarms' in json.dumps(estate.api('alerts', 'admin')), 'the operators are told')
        for mute in self.mutes():
            self.act('unmute', 200 if mute['caretaker'] else 403, id=mute['id'])
        until(lambda: [mute['why'] for mute in self.mutes()] == ['works'], "the operator's mute is left")

    def test_a_querys_alarm_is_shown_and_its_values_need_the_topic(self):
        for topic in ('climate', 'doors'):
            estate.edgelog('produce', topic, '--key', 'north/attic', '--header', f'edgelog.alarm=Odd {topic}', lines='{"n":1}\n')
            until(lambda topic=topic: self.alarm('north', f'Odd {topic}'), 'the alarm is shown')
        listed = until(
            lambda: not (got := estate.api('alarms', 'caretaker', values=1))['values_error'] and got,
            'the values arrive within the two seconds that a list waits',
        )
        shown = {one['title']: 'event' in one for one in listed['alarms']}
        self.assertEqual((shown['Odd climate'], shown['Odd doors']), (True, False))
        self.assertIsNone(self.alarm('south', 'Odd climate'))

    def test_a_name_stays_text_and_out_of_the_trail(self):
        self.act('name', 400, key='north/lobby', name='x' * 65)
        self.act('name', key='north/lobby', name='=Thermostat', room='Salle à manger')
        found = until(lambda: estate.api('devices', 'caretaker', text='MANGER')['devices'], 'the room is found')
        self.assertEqual([(one['key'], one['given_name']) for one in found], [('north/lobby', '=Thermostat')])
        self.assertIn("'=Thermostat,Salle à manger", estate.api('devices/csv', 'caretaker')['csv'])
        self.assertIn('=Thermostat, Salle à manger', estate.edgelog('device', 'list', '--site', 'north'))
        self.assertNotIn('Thermostat', json.dumps(estate.await_entry(user='of-north', action='change-device')))

    def test_a_limit_raises_an_alarm_and_needs_its_topic(self):
        estate.send('north', {'stream': 'doors', 'device': 'gate', 'entries': 5})
        until(lambda: estate.api('devices', 'admin', key='north/gate')['devices'], 'the gate')
        self.act('limit', 400, key='north/gate', field='entries', test='above', limit=1)
        self.act('limit', 400, key='north/lobby', field='temperature_c', test='above', limit='warm')
        self.act('limit', key='north/lobby', field='temperature_c', test='above', limit='30')

        def in_alarm():
            estate.send('north', {'stream': 'climate', 'device': 'lobby', 'temperature_c': 35})
            return estate.api('devices', 'of-north', key='north/lobby', show='attention')['devices']

        self.assertEqual(until(in_alarm, 'the alarm')[0]['alarms'][0]['title'], 'temperature_c above 30')
        limits = until(lambda: estate.api('devices', 'of-north', key='north/lobby')['limits'], 'the console has read the limit')

        def is_muted():
            return 'temperature_c above 30' in str(self.mutes())

        self.act(
            'mute', id=until(lambda: self.alarm('north', 'temperature_c above 30'), 'its card'), for_ms=600_000, why='Defrosting'
        )
        until(is_muted, 'the mute is listed')
        self.act('unlimit', key='north/lobby', id=limits[0]['id'])
        until(lambda: not is_muted(), 'the mute ends with its limit')
        until(lambda: not self.alarm('north', 'temperature_c above 30'), 'the alarm ends with its limit')


class LostRegister(unittest.TestCase):
    """It comes last, because it deletes topics."""

    def delete(self, topic):
        with estate.log.connect('admin') as client:
            self.assertEqual(client.call('DeleteTopics', 4, names=[topic], timeout_ms=60_000)['topics'][0]['error'], 0)

    def alerts(self):
        return [alert['kind'] for alert in json.loads(estate.status())['alerts']]

    def sites_seen(self):
        return {event['key'].partition('/')[0] for event in events_of('everywhere')}

    def test_no_loss_widens_a_view(self):
        estate.add_user('everywhere', 'viewer', '--sites', '*', '--topics', 'climate')
        estate.agents['south'].stop()
        estate.start_agent('south', site='north')
        estate.send('south', {'stream': 'climate', 'device': 'intruder', 'n': 1})
        until(lambda: 'misplaced' in self.alerts() and events_of('admin', key='north/intruder'), 'the claim and its event')

        self.assertIn('must stay', estate.edgelog('topic', 'set', 'edgelog.watch', 'cleanup.policy=delete', '--yes', code=2))
        self.assertIn('stop it first', estate.edgelog('topic', 'delete', 'edgelog.watch', '--yes', code=1))
        estate.watch.stop()
        until(lambda: 'The topic stays' in estate.run('topic', 'delete', 'edgelog.watch', '--yes').stdout, 'it is cleared')
        until(lambda: not estate.api('devices', 'admin')['watched'], 'the console knows of no watcher')
        self.assertEqual((self.sites_seen(), events_of('everywhere', key='north/intruder')), ({'north', 'south'}, []))
        self.assertIn('is not lost', estate.edgelog('site', 'rebuild', '--yes', code=1))

        for topic in ('edgelog.watch', 'edgelog.alerts'):  # Without the second, only the viewers' rights show the loss.
            self.delete(topic)
            until(lambda: 'register_lost' in self.alerts(), 'the loss is reported')
            until(lambda: not self.sites_seen(), 'viewers see nothing')
        estate.watch.start()
        until(lambda: 'register_lost' in json.dumps(estate.api('alerts', 'admin')), 'a fault')
        self.assertIn('edgelog_site_register_lost 1', estate.request('/metrics', basic('admin'))[1])
        self.assertIn('north: north, south', estate.edgelog('site', 'rebuild', '--dry-run'))
        self.assertFalse(self.sites_seen())

        estate.edgelog('agent', 'move', 'south', '--site', 'south')
        self.assertRegex(estate.run('site', 'rebuild', '--yes').stderr, 'Site north: now seen by .*everywhere')
        until(lambda: self.sites_seen() == {'north', 'south'}, 'viewers see their sites')
        self.assertEqual(events_of('everywhere', key='north/intruder'), [])
        estate.await_entry(action='change-site', site='north', detail='edgelog site rebuild')
