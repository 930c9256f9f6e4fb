#!/usr/bin/env python3
"""The console's page of the lake in Chromium. With SCREENSHOTS=DIR it saves pictures of it."""
import importlib.util
import json
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import harness

# isort: split
import certificates
from browser_test import InBrowser
from building import MARKUP
from world import BASE, kafka, main, now_ms, report, world, write_text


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
        self.open('lake').shows('No worker reports a lake')
        self.examine('no lake')

        world.topic('doors', [{'key': 'ams/front', 'value': '{"open":true}'}] * 1234)
        world.topic('edgelog.fleet', [heartbeat('ams-1', 'ams'), heartbeat('rtm-1', MARKUP, received=7)])
        certificates.make_ca(folder)
        certificates.make_server(folder, ['127.0.0.1'])
        world.start('connect', world.bin / 'edgelog-connect', '--config', write_text(folder / 'connect.toml', f'''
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
'''))
        self.browser.shows(
            r"doors\s.* ago\s+1,234[^]*TOKEN 'a-token-for[^]*<img.*\s+Not known yet[^]*its backlog[^]*next heartbeat"
        )
        self.examine('lake')


if __name__ == '__main__':
    try:
        if not shutil.which('chromedriver') or not importlib.util.find_spec('selenium'):
            raise kafka.Unavailable('install chromium-driver and python3-selenium')
        from browser import Browser, axe_source
        axe_source()
    except kafka.Unavailable as why:
        harness.skip(str(why))
    main(__doc__)
