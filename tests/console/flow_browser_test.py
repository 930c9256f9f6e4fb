"""The console's page of the flow in Chromium, with real sites, workers and PostgreSQL. SCREENSHOTS=DIR saves pictures."""

import os
import sqlite3
import sys

import pytest
from procs import write_text

from tests.connect.databases import Postgres
from tests.console.browser import Browser, require_browser
from tests.console.browser_test import InBrowser
from tests.support.building import MARKUP
from tests.support.world import BASE, until, world

pytestmark = [pytest.mark.full, pytest.mark.usefixtures('opened_world'), pytest.mark.needs('axe_core')]

QUERY = '''
sql = """SELECT coalesce(r.tenant, 'none') AS key, count(*) AS readings
         FROM climate c LEFT JOIN rooms r ON r.key = c.key GROUP BY 1"""
to = "tenant-climate"
time = "record"
window = "2s"
wait = "1s"
from.climate = {}
tables.rooms = { topic = "rooms", fields = { tenant = "text" } }
'''
SERVICE = """
import sys
from confluent_kafka import Consumer, Producer
kafka = {'bootstrap.servers': sys.argv[1]}
consumer = Consumer({**kafka, 'group.id': 'billing', 'auto.offset.reset': 'earliest', 'session.timeout.ms': 6000,
                     'heartbeat.interval.ms': 1000, 'auto.commit.interval.ms': 200})
consumer.subscribe(['tenant-climate'])
producer = Producer(kafka)
while True:
    if (message := consumer.poll(1)) and not message.error():
        producer.produce('charges', message.value(), message.key())
        producer.flush()
"""
CARDS = """return Object.fromEntries([...document.querySelectorAll('.flow foreignObject')]
    .map((box) => [box.dataset.key, {state: box.firstChild.classList[2], x: box.x.baseVal.value, y: box.y.baseVal.value}]))"""


def start_workers():
    folder = world.folder
    with sqlite3.connect(folder / 'rooms.db') as rooms:
        rooms.executescript("CREATE TABLE rooms (id TEXT PRIMARY KEY, tenant TEXT); INSERT INTO rooms VALUES ('ams/a', 'Alder')")
    connectors = f'''
brokers = ["{world.brokers}"]
admin = "127.0.0.1:{BASE + 810}"
source.rooms = {{ table = "rooms", database = "sqlite:{folder}/rooms.db" }}
sink.invoices = {{ topics = ["charges"], database = "postgresql://edgelog@127.0.0.1:{BASE + 830}/postgres" }}
lake.history = {{ topics = ["doors"], url = "{folder}/lake", commit_every = "2s" }}
'''
    config = write_text(folder / 'connect.toml', connectors)
    world.start('connect', world.bin / 'edgelog-connect', '--config', config, '--announce', 'server-1')
    flags = ['--brokers', world.brokers, '--data', folder / 'streams', '--admin', f'127.0.0.1:{BASE + 811}']
    query = write_text(folder / 'by-tenant.toml', QUERY)
    return world.start('streams', world.bin / 'edgelog-streams', *flags, '--queries', query, '--announce', 'server-1')


class Flow(InBrowser):
    @classmethod
    def setUpClass(cls):
        world.start_console('--refresh', '2s')
        cls.browser = Browser(world.folder / 'profile')
        cls.addClassCleanup(cls.browser.driver.quit)

    def cards(self, state=None):
        cards = self.browser.run(CARDS)
        self.assertEqual(len({(card['x'], card['y']) for card in cards.values()}), len(cards), 'no two parts overlap')
        return [name for name, card in cards.items() if state in (None, card['state'])]

    def picture(self, name):
        self.examine(name)
        if folder := os.environ.get('SCREENSHOTS'):
            self.browser.resize(1440)
            self.browser.driver.refresh()
            until(self.cards, 'the flow is drawn again')
            self.browser.driver.save_screenshot(f'{folder}/{name}.png')

    def test_a_dead_service_and_a_database_that_is_down_show_without_a_click(self):
        self.open('flow').shows('No site, connector, query or consumer has appeared yet')
        database = self.enterContext(Postgres({'listen_addresses': '127.0.0.1', 'port': str(BASE + 830)}))
        world.start_sites('ams', 'rtm')
        world.topic('charges')
        streams = start_workers()
        until(lambda: 'tenant-climate' in world.run('topic', 'list', '--names').stdout, streams.tail)
        service = world.start('service', sys.executable, '-c', SERVICE, world.brokers)
        world.run('group', 'set', 'billing', '--writes', 'charges')
        until(lambda: database.value("SELECT count(*) FROM pg_tables WHERE tablename = 'charges'") == '1', service.tail)
        self.browser.shows(r'No part has a fault[^]*2 of 2 online[^]*rooms[^]*by-tenant[^]*billing[^]*Lag[^]*invoices')
        self.picture('flow-healthy')

        service.kill()
        database.kill()
        self.browser.shows(r'Service billing\s+no consumer is running; \d+ events? unread\s+May be stale: topic charges')
        self.browser.shows(r'Sink invoices\s+.*connect')
        self.assertEqual((self.cards('fault'), self.cards('stale')), (['service/billing', 'sink/invoices'], ['topic/charges']))
        self.picture('flow')
        self.assertRegex(world.run('flow', code=1).stdout, r'^Fault: service billing: no consumer.*\nFault: sink invoices: ')

        self.open('topics').shows(r'2 faults in the flow[^]*service billing\s+May be stale[^]*source rooms')
        self.examine('flow-topics')
        self.open('queries/by-tenant').shows(r'Lookup tables\s+rooms\s+Window\s+2s')
        self.open('connectors').shows(r'Table rooms\s+Topic rooms')

    def test_a_hundred_topics_stay_readable_and_names_stay_text(self):
        names = [f'meter-{number:03}' for number in range(100)]
        for name in names:
            world.run('topic', 'create', name, '--partitions', '1')
        world.run('group', 'set', MARKUP, '--writes', ','.join(names))
        for number in range(3):
            world.commit(f'meter-reader-{number}', names[number], [0])
        self.open('flow?text=meter').shows(r'onerror[^]*meter-reader-2')
        self.browser.shows('97 topics')
        self.assertEqual(len(self.cards()), 8)
        self.assertEqual(self.browser.run('return document.images.length'), 0)
        self.picture('flow-many')


def setup_module():
    require_browser()
