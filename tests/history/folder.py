"""The pipeline's folder as files, the sites' mapping, and the state in which each history begins."""

import json
import shutil
from string import Template

from procs import write_text

from tests.history.model import FIRST_SITES, QUERIES, ZONES, Folder, Model, Table

METERS = 'ams/flat-2', 'ams/flat-2/kitchen', 'ams/flat-20', 'nyc/flat-2'
JOINING = 'bills', 'daily'  # the queries with lookup tables
RESULT_DAYS = 400  # The query monthly needs more than a month of daily, and Apache Kafka counts from the window.
ALARM = 'Opened without a badge'

JOINED = """\
from.energy = { used = "integer" }
tables.tenants = "tenants.csv"
tables.prices = { topic = "prices", fields = { cents = "integer" } }
"""
SHORT = 'window = "2s"\n'
DAYS = 'window = "1d"\nzone = "Europe/Amsterdam"\n'
SINCE = 'start = "$since"\n'  # for a query that comes when the log may have lost its first events

# Each result has the columns key, label and total, so that one reader serves all.
QUERY_FILES = {
    'bills': f'''sql = """
SELECT t.tenant AS key, '' AS label, sum(e.used * coalesce(p.cents, 0)) AS total
FROM energy e JOIN tenants t ON t.key = e.key LEFT JOIN prices p ON p.key = e.site GROUP BY t.tenant"""
{JOINED}{SHORT}''',
    'daily': f'''sql = """
SELECT e.key, coalesce(t.tenant, 'nobody') AS label, sum(e.used * coalesce(p.cents, 0) + $fee) AS total,
  sum(e.used) AS used
FROM energy e LEFT JOIN tenants t ON t.key = e.key LEFT JOIN prices p ON p.key = e.site GROUP BY 1, 2"""
{JOINED}{DAYS}''',
    'monthly': f"""sql = "SELECT key, '' AS label, sum(used) AS total FROM daily GROUP BY key"
from.daily = {{ used = "integer" }}
window = "1mo"
zone = "Europe/Amsterdam"
{SINCE}""",
    'local': f"""sql = "SELECT key, '' AS label, sum(used) AS total FROM energy GROUP BY key"
from.energy = {{ used = "integer" }}
window = "1d"
{SINCE}""",
    'visits': f"""sql = "SELECT key, person AS label, count(*) AS total FROM doors WHERE person IS NOT NULL GROUP BY 1, 2"
from.doors = {{ person = "text?" }}
{DAYS}{SINCE}""",
    'unbadged': f'''sql = "SELECT key, count(*) AS openings FROM doors GROUP BY key HAVING count(person) = 0"
from.doors = {{ person = "text?" }}
alarm = "{ALARM}"
time = "event"
{SHORT}''',
}
DIVIDING_QUERY = f"""sql = "SELECT key, sum(used) / count(*) AS total FROM energy GROUP BY key"
from.energy = {{ used = "integer" }}
to = "mean"
{DAYS}"""
ZONELESS_QUERY = """sql = "SELECT 'all' AS key, sum(used) AS total FROM energy"
from.energy = { used = "integer" }
to = "fleet"
window = "1d"
"""


def mapping(*formats):
    """It refuses a message in another format. The sites know format 1, and a replay also knows 2."""
    return f"""\
mapping = 1
name = "history"
[time]
fields = ["ts"]
format = "unix_ms"
[[topic]]
pattern = "line"
device = "{{payload.meter}}"
[[topic.event]]
when = {{ format = {list(formats)} }}
stream = "{{payload.to}}"
drop = ["format", "to", "meter", "ts"]
"""


IGNORING_MAPPING = 'mapping = 1\nname = "wrong"\n[[topic]]\npattern = "line"\nignore = true\n'


def message(event, form):
    head = {'format': form, 'to': event.topic, 'meter': event.key.partition('/')[2], 'ts': event.time_ms, 'n': event.n}
    return head | event.fields


def first_model():
    tenants = dict(zip(METERS, ('Alder', 'Alder', 'Birch', 'Birch'), strict=True))
    tenants |= {f'{site}/pulse': 'Owner' for site in FIRST_SITES}
    folder = Folder(tenants, {topic: topic for topic in ('bills', 'daily', 'unbadged')})
    return Model([folder], Table(tenants), Table({'ams': 20, 'nyc': 30, 'blr': 40}))


def write(folder, path, sites, since):
    """`since` is a date before every event."""
    shutil.rmtree(path, ignore_errors=True)
    write_text(path / 'fleet/sites.csv', 'agent,bundle,zone\n' + ''.join(f'{site},,{ZONES[site]}\n' for site in sites))
    retention = f'retention = "{folder.retention_days}d"\n' if folder.retention_days else ''
    kept = ''.join(f'[{topic}]\nretention = "{RESULT_DAYS}d"\n' for topic in QUERIES)
    write_text(path / 'topics.toml', f'{kept}[energy]\npartitions = 2\n[doors]\npartitions = 2\n{retention}')
    write_text(path / 'queries/tenants.csv', 'key,tenant\n' + ''.join(f'{key},{name}\n' for key, name in folder.tenants.items()))
    for topic, name in folder.queries.items():
        text = Template(QUERY_FILES[topic]).substitute(since=since, fee=folder.fee)
        write_text(path / f'queries/{name}.toml', f'to = "{topic}"\nwait = "1s"\n{text}')
    results = [topic for topic in QUERIES if topic in folder.queries]
    write_text(
        path / 'connect.toml',
        f'[sink.{folder.sink}]\nconnection = "db"\ntopics = ["doors"]\ntable = "{folder.table}"\n'
        '[sink.readings]\nconnection = "db"\ntopics = ["energy"]\n'
        f'[sink.results]\nconnection = "db"\ntopics = {json.dumps(results)}\n',
    )
    return path
