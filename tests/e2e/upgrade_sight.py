"""What the viewers and tokens of upgrade_estate.py see in a console, and what they should see."""

import base64
import json
import urllib.error
import urllib.parse
import urllib.request
from dataclasses import dataclass

from procs import DIRECT

from tests.e2e.upgrade_estate import BUILDINGS, EVENTS_TOKEN, QUIET_TOPICS, STATE_TOKEN

PASSWORD = 'the-password-of-all-viewers'
Sight = set[tuple[str, str]]  # a list of the console or a topic, and a building that appears there


@dataclass(frozen=True)
class Audience:
    """`name` is a viewer's, who is added with --sites `sites`, or else a token."""

    name: str
    buildings: tuple[str, ...]
    topics: tuple[str, ...]
    sites: str = ''
    lists: tuple[str, ...] = ('agents', 'devices', 'alarms')

    def may_see(self) -> Sight:
        return {(place, building) for place in (*self.lists, *map(events_of_topic, self.topics)) for building in self.buildings}

    def ask(self, console: str, path: str) -> dict:
        """Returns nothing for a path that the console refuses or lacks. OSError means that it cannot tell now."""
        login = 'Basic ' + base64.b64encode(f'{self.name}:{PASSWORD}'.encode()).decode() if self.sites else f'Bearer {self.name}'
        request = urllib.request.Request(f'{console}/api/v1/{path}', headers={'Authorization': login})
        try:
            with DIRECT.open(request, timeout=60) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            if error.code in (403, 404):
                return {}
            raise

    def events(self, console: str, topic: str, from_ms: int = 0) -> list[dict]:
        path = f'topics/{topic}/messages?limit=200' + (f'&order=newest&from_ms={from_ms}' if from_ms else '')
        pages = [self.ask(console, path)]
        while cursor := pages[-1].get('next'):
            pages.append(self.ask(console, f'{path}&cursor={urllib.parse.quote(cursor)}'))
        return [row for page in pages for row in page.get('messages', ())]

    def sees(self, console: str) -> Sight:
        sight = {('agents', BUILDINGS[row['name']]) for row in self.ask(console, 'agents').get('agents', ())}
        sight |= {('alarms', row['site']) for row in self.ask(console, 'alarms').get('alarms', ())}
        rows = {'devices': self.ask(console, 'devices').get('devices', ())}
        rows |= {events_of_topic(topic): self.events(console, topic) for topic in QUIET_TOPICS}
        return sight | {(place, row['key'].partition('/')[0]) for place, each in rows.items() for row in each}

    def reach(self, console: str, starts_ms: dict[str, int]) -> Sight:
        """Tries each topic from its start, and every building."""
        found = {
            (topic, (row['key'] or '').partition('/')[0])
            for topic, from_ms in starts_ms.items()
            for row in self.events(console, topic, from_ms)
        }
        for building in EVERYWHERE:
            site, losses, logbook = (self.ask(console, f'{route}/{building}') for route in ('sites', 'losses', 'logbook'))
            if site or losses or logbook:
                found |= {(place, building) for place in ('sites', *logbook.get('topics', ()))}
        return found


def events_of_topic(topic: str) -> str:
    return f'events of {topic}'


EVERYWHERE = ('north', 'south', 'east')
TOKENS = (Audience(EVENTS_TOKEN, EVERYWHERE, QUIET_TOPICS), Audience(STATE_TOKEN, EVERYWHERE, (), lists=('agents', 'alarms')))
VIEWERS = (
    Audience('by-building', ('south',), QUIET_TOPICS, 'south'),
    Audience('by-pattern', ('north',), ('alarms',), 'no*'),
    Audience('by-label', ('north', 'east'), ('climate',), 'region=coast'),
)
# Its pattern would also fit a topic that the upgrade adds.
OF_ALL_TOPICS = Audience('all-topics', ('south',), ('*',), 'south')
