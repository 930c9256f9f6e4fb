"""A device that keeps sending at a booted site, and a query and a sink that copy its events on the server."""

import json

from tests.debian.systems import System, until

KEY = 'site-1/counter'
# It repeats each event until the agent acknowledges it. The mapping plain-json knows a repeat by `boot` and `n`.
DEVICE = """\
for ((n = 1; ; n++)); do
  event=$(printf '{"boot":1,"n":%d,"count":%d}' $n $n)
  until timeout 20 mosquitto_pub -u devices -P "$1" -q 1 -t events/doors/counter -m "$event"; do sleep 0.2; done
  echo $n >>/run/acknowledged
  [ ! -e /run/enough ] || exit 0
  sleep 0.2
done
"""
DATABASE = '/var/lib/edgelog-connect/building.db'
QUERY = f"""\
sql = "SELECT key, count FROM doors WHERE key = '{KEY}'"
to = "copied"
time = "record"
strict = false
from.doors = {{ count = "integer?" }}
"""
READ_TABLE = f"""\
import sqlite3
database = sqlite3.connect('file:{DATABASE}?mode=ro', uri=True)
print(*(int(count) for (count,) in database.execute("SELECT count FROM doors WHERE key = '{KEY}' ORDER BY count")))
"""


class Traffic:
    def __init__(self, server: System, site: System, password: str) -> None:
        self.server, self.site = server, site
        server.type(
            'sudo tee -a /etc/edgelog/connect.toml', f'[sink.doors]\ntopics = ["doors"]\ndatabase = "sqlite:{DATABASE}"\n'
        )
        server.write('/etc/edgelog/queries/copied.toml', QUERY)
        server.type('sudo systemctl enable edgelog-{connect,streams}; sudo systemctl restart edgelog-{connect,streams}')
        site.write('/run/device', DEVICE)
        site.type(f'sudo touch /run/acknowledged; sudo systemd-run --unit device bash /run/device {password}')

    def acknowledged(self) -> int:
        return int(self.site.type('wc -l </run/acknowledged'))

    def in_topic(self, topic: str) -> list[int]:
        lines = self.server.attempt(f'sudo edgelog consume {topic} --from start --json').stdout.splitlines()
        records = sorted(map(json.loads, lines), key=lambda record: record['offset'])
        return [record['value']['count'] for record in records if record['key'] == KEY]

    def stored(self) -> dict[str, list[int]]:
        rows = self.server.attempt('sudo -u edgelog-connect python3 -', READ_TABLE).stdout.split()
        return {'the log': self.in_topic('doors'), 'the query': self.in_topic('copied'), 'the sink': list(map(int, rows))}

    def await_events(self, count: int) -> dict[str, int]:
        """Returns how many each place has. They are there once, and in order."""
        found: dict[str, int] = {}

        def have_arrived() -> bool:
            for place, numbers in self.stored().items():
                assert numbers == list(range(1, len(numbers) + 1)), f'{place} has {numbers}'
                found[place] = len(numbers)
            return min(found.values()) >= count

        until(f'{count} events everywhere', have_arrived, lambda: f'{found}\n{self.site.journal()}{self.server.journal()}')
        return found

    def check(self) -> None:
        """Events that are sent from now on arrive, and so have all earlier ones."""
        self.await_events(self.acknowledged() + 2)

    def end(self) -> None:
        self.site.type('sudo touch /run/enough')
        until('the device stops', lambda: self.site.attempt('systemctl is-active device').returncode != 0, self.site.journal)
        sent = self.acknowledged()
        found = self.await_events(sent)
        assert set(found.values()) == {sent}, (sent, found)
        print(f'{sent} events sent; found once and in order: {found}')
