"""The console, its webhooks and the mappings keep to console/contract."""

import json
import os
import re
import subprocess
import sys
import urllib.request

import pytest
import yaml
from procs import DIRECT, write_text

from tests.agent import event_model_test
from tests.compat import kafka, packages
from tests.connect.webhooks import hook
from tests.support import harness
from tests.support.estate import BASE, estate, password_of
from tests.support.world import until

pytestmark = pytest.mark.needs('schemathesis')

CONTRACT = harness.ROOT / 'console/contract'
API = yaml.safe_load((CONTRACT / 'openapi.yaml').read_text())
NAMES = {'topic': 'climate', 'site': 'north', 'agent': 'north', 'group': 'billing', 'query': 'copy'}


@pytest.fixture(scope='module')
def tools():
    try:
        folder = packages.schemathesis()
    except kafka.Unavailable as why:
        harness.skip(str(why))
    harness.make_importable(folder)
    return folder


@pytest.fixture(scope='module')
def posts():
    """An estate in which every list has rows. Gives what the two webhooks have received."""
    with estate.opened(harness.options.bin), hook([]) as events, hook([]) as alerts:
        folder, workers = estate.folder, [f'127.0.0.1:{BASE + offset}' for offset in (820, 821)]
        estate.console.stop()
        estate.console = estate.start_console(BASE + 800, '--logins', '--workers', ','.join(workers))
        estate.add_user('workers', 'admin')  # Each command writes the files of admin again, while a worker may be reading them.
        login = '--brokers', estate.log.brokers, '--kafka-config', estate.log.config('workers')
        sink = estate.start(
            'connect',
            estate.bin / 'edgelog-connect',
            *login,
            '--admin',
            workers[0],
            '--config',
            write_text(
                folder / 'connect.toml', f'[sink.hook]\ntopics = ["doors"]\nurl = "http://127.0.0.1:{events.server_port}/"\n'
            ),
        )
        write_text(folder / 'queries/copy.toml', 'sql = "SELECT key FROM doors"\nfrom.doors = {}\nto = "copy"\n')
        streams = estate.start(
            'streams',
            estate.bin / 'edgelog-streams',
            *login,
            '--admin',
            workers[1],
            '--queries',
            folder / 'queries',
            '--data',
            folder / 'streams',
        )
        estate.edgelog('group', 'seek', 'billing', '--topic', 'doors', '--to', 'start', '--yes')
        estate.furnish(
            '--config', write_text(folder / 'watch.toml', f'[[notify]]\nurl = "http://127.0.0.1:{alerts.server_port}/"\n')
        )
        estate.add_user('keeper', 'caretaker', '--sites', 'north', '--topics', '*')
        until(lambda: events.accepted, sink.tail)
        until(lambda: alerts.accepted, estate.watch.tail)
        until(lambda: estate.api('queries', 'admin')['queries'], streams.tail)
        yield {'event': events.accepted, 'alert': alerts.accepted}


def faults(value, schema):
    import jsonschema_rs

    validator = jsonschema_rs.Draft202012Validator({**schema, 'components': API['components']}, validate_formats=True)
    return [f'{error.instance_path}: {error.message}' for error in validator.iter_errors(value)]


def schema_of(part):
    return part['content']['application/json']['schema']


def test_the_manual_and_the_contract_have_one_source():
    subprocess.run([sys.executable, harness.ROOT / 'tools/contract_docs.py', '--check'], check=True)


@pytest.mark.usefixtures('tools')
def test_all_golden_events_fit_the_schema():
    schema = {**json.loads((CONTRACT / 'event.schema.json').read_text()), 'additionalProperties': False}
    modelled = event_model_test.modelled()
    values = [
        value
        for one in event_model_test.examples()
        if one.mapping in modelled
        for stream, _, value in one.events
        if stream != event_model_test.DEAD_LETTERS
    ]
    assert len(values) > 100 and faults({'temperature_c': 'warm'}, schema)
    assert faults(values, {'items': schema}) == []


@pytest.mark.usefixtures('posts')
def test_the_console_serves_the_contract_and_it_has_every_route():
    for file in CONTRACT.iterdir():
        with DIRECT.open(urllib.request.Request(f'{estate.console.url}/{file.name}')) as reply:
            assert (reply.read(), reply.headers['Content-Type']) == (file.read_bytes(), f'application/{file.suffix[1:]}')
    served = [*estate.api('routes', 'admin')['routes'], '/api/v1/login', '/api/v1/logout', '/api/v1/resume']
    assert sorted(re.sub('{.*}', '*', path) for path in API['paths']) == sorted(served)


@pytest.mark.usefixtures('tools', 'posts')
def test_an_answer_of_every_route_fits():
    found = []
    for path, item in API['paths'].items():
        if 'get' not in item or path == '/metrics':
            continue
        for query in ({'values': 1}, {'values': 1, 'key': 'north/lobby', 'field': 'temperature_c'}):
            answer = estate.api(path.removeprefix('/api/v1/').format(**NAMES), 'admin', **query)
            found += [f'{path} {fault}' for fault in faults(answer, schema_of(item['get']['responses']['200']))]
    assert not found, '\n'.join(sorted(set(found)))


def test_no_schema_has_properties_beside_an_all_of():
    """openapi-python-client would drop them."""
    assert [name for name, schema in API['components']['schemas'].items() if {'allOf', 'properties'} <= set(schema)] == []


@pytest.mark.full
@pytest.mark.needs('openapi_python_client')
@pytest.mark.usefixtures('posts')
def test_a_generated_python_client_gets_each_answer_with_its_type(tmp_path):
    try:
        generator = packages.openapi_python_client()
    except kafka.Unavailable as why:
        harness.skip(str(why))

    def python(*words):
        environment = {**os.environ, 'PYTHONPATH': f'{generator}:{tmp_path}'}
        return subprocess.run([sys.executable, *words], cwd=tmp_path, env=environment, stdout=subprocess.PIPE, check=True).stdout

    flags = '--meta', 'none', '--output-path', 'generated', '--config', write_text(tmp_path / 'plain.yaml', 'post_hooks: []\n')
    python('-m', 'openapi_python_client', 'generate', '--fail-on-warning', '--path', CONTRACT / 'openapi.yaml', *flags)
    token = estate.post('login', user='admin', password=password_of('admin'))[1]['token']
    got = json.loads(python(harness.ROOT / 'tests/console/generated_client.py', estate.console.url, token, json.dumps(NAMES)))
    replies = [item['get']['responses']['200'] for path, item in API['paths'].items() if 'get' in item and path != '/metrics']
    assert sorted(got['types'].values()) == sorted([*(schema_of(one)['$ref'].split('/')[-1] for one in replies), 'str'])
    assert 'north/lobby' in got['keys'] and got['agents'] == ['north']


@pytest.mark.usefixtures('tools')
def test_the_webhooks_fit(posts):
    for body, _ in posts['alert']:
        assert faults(json.loads(body), schema_of(API['webhooks']['alert']['post']['requestBody'])) == []
    described = {one['name']: one['schema'] for one in API['webhooks']['event']['post']['parameters']}
    for _, headers in posts['event']:
        for name in filter(lambda name: name.startswith(('X-', 'Idem')), headers):
            assert faults((int if described[name]['type'] == 'integer' else str)(headers[name]), described[name]) == []


@pytest.mark.full
@pytest.mark.usefixtures('posts')
@pytest.mark.parametrize('user', ['admin', 'keeper'])
def test_schemathesis_finds_no_answer_that_contradicts_it(tools, user):
    """Random logins come last, since they make the console slow this address down."""
    write_text(
        estate.folder / 'schemathesis.toml',
        '[parameters]\n' + ''.join(f'"path.{name}" = "{value}"\n' for name, value in NAMES.items()),
    )
    checks = 'status_code_conformance,content_type_conformance,response_headers_conformance,response_schema_conformance'
    for paths in ['--exclude-path', *['--include-path'] * (user == 'keeper')]:
        subprocess.run(
            [
                sys.executable,
                '-c',
                'from schemathesis.cli import schemathesis; schemathesis()',
                'run',
                f'{estate.console.url}/openapi.yaml',
                paths,
                '/api/v1/login',
                '--auth',
                f'{user}:{password_of(user)}',
                '--checks',
                checks,
                '--phases',
                'examples,fuzzing',
                '--max-examples',
                '15',
                '--seed',
                '1',
                '--request-timeout',
                '120',
            ],
            cwd=estate.folder,
            env={**os.environ, 'PYTHONPATH': str(tools), 'no_proxy': '*'},
            check=True,
        )
    estate.console.process.must_run()
