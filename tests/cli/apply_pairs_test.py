"""Applies a random folder A, then B, then A again, with events in between. Each step does what its plan has said."""

import contextlib
import csv
import json
import os
import random
import shutil
import sqlite3
import tomllib

import pytest
from procs import write_text

from tests.cli.pipeline_server import PipelineServer
from tests.support import harness

pytestmark = pytest.mark.full

SEED, PAIRS = int(os.environ.get('EDGELOG_SEED', '3')), 3
SOMETIMES_ABSENT = {
    'topic doors': ['1h', '30d', ''],
    'topic lifts': ['2d', 'unlimited', ''],
    'query one': ['plain', 'copied'],
    'query two': ['plain', 'other'],
    'sink left': ['first', 'second'],
    'sink right': ['first', 'third'],
    'rule c': ['8', '9'],
    'login analyst': ['plain', 'climate'],
    'labels shop': ['north', 'south'],
    'names home/hall': ['Hall', 'Lobby'],
}


def draw(dice):
    """The value of each thing that a folder has. Two queries never share a topic, so that a repeated result is a fault."""
    things = {name: dice.choice(values) for name, values in SOMETIMES_ABSENT.items() if dice.random() < 0.65}
    if things.get('query one') == things.get('query two'):
        things.pop('query two', None)
    return things


def files_of(things):
    files = {'topics.toml': '[climate]\n', 'fleet/sites.csv': 'agent,bundle,region\nhome,,north\n'}
    for thing, value in things.items():
        kind, name = thing.split()
        path, text = {
            'topic': ('topics.toml', f'[{name}]\n' + (value and f'retention = "{value}"\n')),
            'query': (f'queries/{name}.toml', f'sql = "SELECT key, n FROM climate"\nfrom.climate.n = "number"\nto = "{value}"\n'),
            'sink': (
                f'connect/{name}.toml',
                f'[sink.{name}]\nconnection = "building"\ntopics = ["climate"]\ntable = "{value}"\n',
            ),
            'rule': ('rules.toml', f'[[rule]]\ndevices = "home/vat"\nfield = "{name}"\nabove = {value}\n'),
            'login': ('logins.toml', f'[{name}]\nrole = "reader"\ntopics = ["{value}"]\n'),
            'labels': ('fleet/sites.csv', f'{name},,{value}\n'),
            'names': ('devices.csv', f'site,device,given_name\n{name.replace("/", ",")},{value}\n'),
        }[kind]
        files[path] = files.get(path, '') + text
    return files


def mentions(change, thing):
    kind, name = thing.split()
    return change['message'].startswith(kind) and name in change['message']


class Pairs(PipelineServer):
    def observed(self):
        """The installation, in the terms of draw(). It asks the workers and the brokers, and never the plan."""
        pulled = self.folder / 'pulled'
        shutil.rmtree(pulled, ignore_errors=True)
        self.on_server('pull', '--with-names', folder=pulled)

        def settings(name):
            return tomllib.loads((pulled / name).read_text()) if (pulled / name).exists() else {}

        def sheet(name):
            return csv.DictReader((pulled / name).read_text('utf-8-sig').splitlines() if (pulled / name).exists() else [])

        things = {f'topic {name}': topic['retention'] for name, topic in settings('topics.toml').items() if 'retention' in topic}
        things |= {f'query {job["name"]}': job['output'] for job in self.workers.streams.jobs()}
        tables = {name: sink['table'] for name, sink in settings('connect.toml').get('sink', {}).items()}
        things |= {f'sink {job["name"]}': tables[job['name']] for job in self.workers.connect.jobs()}
        things |= {f'rule {rule["field"]}': rule['above'] for rule in settings('rules.toml').get('rule', [])}
        things |= {f'labels {row["agent"]}': row['region'] for row in sheet('fleet/sites.csv')}
        things |= {f'names {row["site"]}/{row["device"]}': row['given_name'] for row in sheet('devices.csv')}
        for user in map(json.loads, self.edgelog('user', 'list', '--json').splitlines()):
            topics = {right['name'] for right in user['rights'] if right['resource'] == 'topic'}
            things[f'login {user["name"]}'] = ''.join(topics & set(SOMETIMES_ABSENT['login analyst']))
        return {name: value for name, value in things.items() if name in SOMETIMES_ABSENT}

    def changes(self, command, *flags):
        login = '--brokers', self.brokers, *self.security.client_flags('admin')
        done = self.call('edgelog', command, self.folder / 'drawn', '--root', self.root, '--json', *flags, *login, seconds=300)
        lines = [json.loads(line) for line in done.stdout.splitlines()]
        shown = [line for line in lines if line.get('kind') in ('add', 'remove', 'change', 'stay')]
        return done, [{**change, 'loss': bool(change['loss'])} for change in shown]

    def step(self, things):
        """Returns whether the folder was applied."""
        shutil.rmtree(self.folder / 'drawn', ignore_errors=True)
        for path, text in files_of(things).items():
            write_text(self.folder / 'drawn' / path, text)
        self.sent += 1
        self.edgelog('produce', 'climate', '--key', 'home/hall', stdin=f'{{"n":{self.sent}}}\n')
        harness.until(self.has_caught_up, 'each query has its result')
        before = self.state
        (planned, plan), (applied, done) = self.changes('plan'), self.changes('apply', '--yes')
        self.assertEqual((done, applied.returncode), (plan, 2 if planned.returncode == 2 else 0), applied.stderr)
        after = self.state = self.observed()
        if planned.returncode == 2:
            self.assertEqual(after, before)
            return False
        _, left = self.changes('plan')
        self.assertEqual(left, [change for change in plan if change['kind'] == 'stay'])
        for thing in SOMETIMES_ABSENT:
            shown = [change for change in plan if mentions(change, thing) and change['kind'] != 'stay']
            self.assertEqual(bool(shown), before.get(thing) != after.get(thing), (thing, plan, before, after))
            if thing in before and thing not in after:
                self.assertTrue(shown[0]['loss'], thing)
            is_default = thing.startswith('topic') and not things.get(thing) and after.get(thing) == '7d'
            is_listed = any(mentions(change, thing) for change in left)
            self.assertTrue(after.get(thing) == things.get(thing) or is_default or is_listed, (thing, after, left))
        return True

    def results(self, topic):
        login = '--brokers', self.brokers, *self.security.client_flags('admin')
        printed = self.call('edgelog', 'consume', topic, '--from', 'start', '--values', *login).stdout
        return [json.loads(line)['n'] for line in printed.splitlines()]

    def has_caught_up(self):
        return all(self.sent in self.results(topic) for thing, topic in self.state.items() if thing.startswith('query'))

    def assert_nothing_is_stored_twice(self):
        stored = {topic: self.results(topic) for topic in ('plain', 'copied', 'other')}
        with contextlib.closing(sqlite3.connect(self.root / 'building.db', timeout=30)) as database:
            for (table,) in database.execute(
                "SELECT name FROM sqlite_master WHERE name IN ('first', 'second', 'third')"
            ).fetchall():
                stored[table] = [number for (number,) in database.execute(f'SELECT n FROM "{table}"')]
        self.assertTrue(any(stored.values()))
        for place, numbers in stored.items():
            self.assertEqual(sorted(numbers), sorted(set(numbers)), place)

    def test_after_a_b_and_a_again_each_setting_is_as_in_a_or_is_listed(self):
        self.workers.start()
        self.edgelog('topic', 'create', 'climate')
        self.sent, self.state, dice, outcomes = 0, {}, random.Random(SEED), []
        for _ in range(PAIRS):
            a, b = draw(dice), draw(dice)
            for things in (a, b, a):
                with self.subTest(seed=SEED, before=self.state, folder=things):
                    outcomes.append(self.step(things))
        print(f'seed {SEED}: applied {outcomes}')
        self.assertGreater(sum(outcomes), 1)
        self.assert_nothing_is_stored_twice()
