"""Runs the commands of docs/kafka-tools.md against a secured broker. Neither program is in a package registry, so this
is run by hand:

    ./run test tests/compat/recipes_test.py --karapace-python VENV/bin/python3 --kafdrop-jar kafdrop.jar"""
import json
import re
import shlex
import shutil
import urllib.error
import urllib.request

import pytest

from tests.compat.secured import SecuredBroker
from tests.support import harness

pytestmark = pytest.mark.full

PORT, REGISTRY, UI = 28_400, 'http://127.0.0.1:8081', 'http://127.0.0.1:9000'
PAGE = (harness.ROOT / 'docs/kafka-tools.md').read_text()


def http(url, body=None, accept='application/json'):
    """Returns the status and the text; status 0 if nobody answers."""
    headers = {'Content-Type': 'application/vnd.schemaregistry.v1+json', 'Accept': accept}
    request = urllib.request.Request(url, body and json.dumps(body).encode(), headers)
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError as error:
        return 0, str(error)


def record_schema(*fields):
    typed = [{'name': name, 'type': 'long'} for name in fields]
    return {'schema': json.dumps({'type': 'record', 'name': 'Bill', 'fields': typed})}


class Recipes(harness.TestCase):
    def setUp(self):
        super().setUp()
        self.log = self.enterContext(SecuredBroker(self.bin, self.folder, PORT, nodes=1))
        shutil.copy(self.log.authority.file, self.folder / 'kafka-ca.pem')

    def follow(self, heading, program, installed):
        """Runs the section's edgelog commands, and starts its script with `installed` in place of `program`."""
        section = PAGE.partition(f'## {heading}')[2].partition('\n## ')[0]
        for command in re.findall(r'^sudo edgelog (.*)$', section, re.MULTILINE):
            self.log.edgelog(*(self.folder / word if word.endswith('.password') else word for word in shlex.split(command)))
        script = re.search(r'```sh\n(.*?)```', section, re.DOTALL)[1].replace('log.example.org:9093', self.log.brokers)
        self.assertIn(program, script)
        return self.start('program', 'bash', '-c', f'cd {self.folder}\n' + script.replace(program, f'exec {installed}'))

    def test_karapace_keeps_its_schemas_in_the_log(self):
        registry = self.follow('Karapace', 'python3 -m', f'{self.args.karapace_python} -m')
        versions = f'{REGISTRY}/subjects/bills-value/versions'
        harness.wait_until(lambda: http(versions, record_schema('cents')) == (200, '{"id":1}'), 'a schema', 600, [registry])
        self.assertEqual(http(versions, record_schema('cents', 'tax'))[0], 409)
        door = {'schemaType': 'JSON', 'schema': '{"type": "object"}'}
        self.assertEqual(http(f'{REGISTRY}/subjects/doors-value/versions', door), (200, '{"id":2}'))
        registry.stop()
        self.log.stop()
        self.log.start()
        self.log.await_login()
        registry.start()
        harness.wait_until(lambda: 'doors-value' in http(f'{REGISTRY}/subjects')[1], 'the schemas are back', 600, [registry])
        self.assertIn('cents', http(f'{REGISTRY}/schemas/ids/1')[1])

    def test_kafdrop_shows_what_its_login_may_see(self):
        for topic in ('doors', 'salaries'):
            self.log.edgelog('topic', 'create', topic, '--partitions', '1')
            self.log.edgelog('produce', topic, lines=f'first of {topic}\nsecond\n')
        self.log.edgelog('group', 'seek', 'billing', '--topic', 'doors', '--to', 'start', '--yes')
        ui = self.follow('Kafdrop', 'java -jar kafdrop.jar', f'java -jar {self.args.kafdrop_jar}')
        harness.wait_until(lambda: http(f'{UI}/topic')[0] == 200, 'Kafdrop answers', 600, [ui])
        messages = 'messages?partition=0&offset=0&count=10'
        for path, shown in {'': 'doors', 'broker/1': 'localhost', 'topic/doors': 'billing', 'consumer/billing': 'doors',
                            f'topic/doors/{messages}': 'first of doors', 'acl': 'User:kafdrop'}.items():
            status, page = http(f'{UI}/{path}', accept='text/html')
            self.assertEqual((status, shown in page), (200, True), f'{path}: {page[-2000:]}')
        self.assertEqual(json.loads(http(f'{UI}/topic/doors/consumers')[1])[0]['topics'][0]['lag'], 2)
        self.assertNotIn('first of salaries', http(f'{UI}/topic/salaries/{messages}', accept='text/html')[1])


def setup_module():
    if not (harness.options.karapace_python and harness.options.kafdrop_jar):
        harness.skip('needs --karapace-python and --kafdrop-jar')
