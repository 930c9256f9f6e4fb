"""Last year's readings in the default lake of a server that setup has made, however it is installed."""

import json
import time
from collections.abc import Callable

from tests.support import harness

LAKE = '/var/lib/edgelog-connect/lake'
PASSWORD = 'password-of-the-viewers'
MONTHS = 12


class History:
    def __init__(self, run: Callable[[str], str]) -> None:
        """`run` gives a script to root's shell on the server, asserts its success, and returns its output."""
        self.run, self.year = run, time.gmtime().tm_year - 1

    def attempt(self, script: str) -> str:
        return self.run(f'{script} 2>&1 || true')

    def until(self, what: str, condition: Callable[[], object]) -> None:
        harness.until(condition, lambda: f'{what}\n{self.attempt("edgelog status")}', 300, pause=3)

    def add_viewers(self) -> None:
        self.run(
            f'umask 077; echo {PASSWORD} >/tmp/password; for site in north south; do '
            'edgelog user add $site --role viewer --sites $site --topics energy,water --password-file /tmp/password; done'
        )

    def is_in_lake(self, topic: str) -> bool:
        offers = self.run('edgelog consume edgelog.connect.lakes --from start --json 2>/dev/null || true').splitlines()
        offer = json.loads(offers[-1])['value'] if offers else {'topics': []}
        return any(one['name'] == topic and 'oldest_ms' in one for one in offer['topics'])

    def store(self, topic: str = 'energy') -> None:
        """The topic need not exist. Afterwards only the lake has the readings."""
        rows = ' '.join(f'{self.year}-{month:02}-15T12:00:00Z,meter,{month}' for month in range(1, MONTHS + 1))
        self.run(
            f'printf "%s\\n" time,device,count {rows} >/tmp/{topic}.csv; '
            f'edgelog import /tmp/{topic}.csv --site north --topic {topic} --yes'
        )
        self.until('the lake has the import', lambda: self.is_in_lake(topic))
        self.empty_log(topic)

    def empty_log(self, topic: str) -> None:
        assert 'The lake server-1 keeps' in self.run(f'edgelog topic set {topic} --retention 1s --yes')
        self.until('the log is empty', lambda: 'north/' not in self.run(f'edgelog consume {topic} --from start'))
        self.run(f'edgelog topic set {topic} --retention 7d --yes')

    def charted(self, viewer: str, topic: str) -> list[float] | None:
        """None while the console does not give the whole answer."""
        values, cursor = [], ''
        while True:
            answer = self.attempt(
                f'curl -fsSG -u {viewer}:{PASSWORD} 127.0.0.1:8090/api/v1/topics/{topic}/series '
                f'-d key=north/meter -d step_ms={1 << 30} --data-urlencode cursor={cursor}'
            )
            if not answer.startswith('{') or 'missing' in (step := json.loads(answer)):
                return None
            points = (point for series in step.get('series', [step]) for point in series['points'])
            values += [point['mean'] for point in points for _ in range(point['count'])]
            if not (cursor := step['next']):
                return sorted(values)

    def check(self, topic: str = 'energy') -> None:
        """The site's viewer sees each reading once, and the other viewer none."""
        self.until("the viewer's chart has the year", lambda: self.charted('north', topic) == list(range(1, MONTHS + 1)))
        assert self.charted('south', topic) == []
        assert f'{self.year}-01-1' in self.run(f'edgelog topic list --text {topic}')

    def check_sum(self) -> None:
        answer = self.run('edgelog query "SELECT sum(count) AS total FROM energy" --json 2>/dev/null')
        assert json.loads(answer) == {'total': sum(range(1, MONTHS + 1))}, answer
