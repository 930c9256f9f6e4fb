"""The console's page of the lake in Chromium. With SCREENSHOTS=DIR it saves pictures of it."""

import json

import certificates
import pytest
from procs import write_text

from tests.console.browser import Browser, require_browser
from tests.console.browser_test import InBrowser
from tests.support.building import MARKUP
from tests.support.world import BASE, now_ms, report, until, world

pytestmark = [pytest.mark.full, pytest.mark.usefixtures('opened_world'), pytest.mark.needs('axe_core')]


def heartbeat(agent, site, **more):
    record = report(agent, seen=now_ms(), **more)
    return record | {'value': json.dumps(json.loads(record['value']) | {'site': site})}


class Lake(InBrowser):
    def test_it_shows_tables_commands_and_sites_and_their_text_stays_text(self):
        admin, folder = f'127.0.0.1:{BASE + 810}', world.folder
        token = write_text(folder / 'token', 'a-token-for-the-analysts')
        world.start_console('--workers', admin, '--lake-token-file', str(token))
        self.browser = Browser(folder / 'profile')
        self.addCleanup(self.browser.driver.quit)
        self.open('lake').shows('Not known now. No status from')
        self.examine('no worker')

        world.topic('doors', [{'key': 'ams/front', 'value': '{"open":true}'}] * 1234)
        world.topic('edgelog.fleet', [heartbeat('ams-1', 'ams'), heartbeat('rtm-1', MARKUP, received=7)])
        certificates.make_ca(folder)
        certificates.make_server(folder, ['127.0.0.1'])
        world.start(
            'connect',
            world.bin / 'edgelog-connect',
            '--config',
            write_text(
                folder / 'connect.toml',
                f'''
brokers = ["{world.log.brokers}"]
admin = "{admin}"
[lake.all]
topics = ["doors"]
url = "{folder}/lake"
commit_every = "1s"
[lake.all.catalog]
listen = "127.0.0.1:{BASE + 812}"
tokens_file = "{token}"
certificate_file = "{folder}/server.pem"
key_file = "{folder}/server.key"
ca_file = "{folder}/ca.pem"
''',
            ),
        )
        self.browser.shows(
            r"doors\s.* ago\s+1,234[^]*TOKEN 'a-token-for[^]*<img.*\s+Not known yet[^]*its backlog[^]*next heartbeat"
        )
        self.examine('lake')
        self.browser.tab_to('[name=download]')
        (sheet,) = until(lambda: list(folder.glob('profile/lake-*.csv')), 'the file is saved')
        self.assertRegex(sheet.read_text(), r'\nall,doors,.*1234')


def setup_module():
    require_browser()
