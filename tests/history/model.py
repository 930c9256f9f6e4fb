"""What everybody should see. This is the specification, and it shares no code with the product.

Every copy and every answer follows from the events that still count, the lookup tables of their time, and the applied
folder. So the model keeps only those three. It has no log, no offsets and no corrections: a result is always computed
from scratch. A kill, an outage, retention and a restore do not appear here, because they must change nothing."""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from itertools import product
from zoneinfo import ZoneInfo

ZONES = {'ams': ZoneInfo('Europe/Amsterdam'), 'nyc': ZoneInfo('America/New_York'), 'blr': ZoneInfo('Asia/Kolkata')}
FIRST_SITES = 'ams', 'nyc'
SHORT_MS = 2000
FOREVER = 2**62


@dataclass(frozen=True)
class Event:
    n: int  # unique, so that a reader shows which events it has
    topic: str
    key: str  # SITE/DEVICE; the device may have further slashes
    time_ms: int
    fields: dict
    source: str = 'live'  # or the name of an import

    @property
    def site(self):
        return self.key.partition('/')[0]


def is_within(key, above):
    """A key includes the keys below it: ams/flat-2 has ams/flat-2/kitchen, but not ams/flat-20."""
    return f'{key}/'.startswith(f'{above}/')


@dataclass(frozen=True)
class Erasure:
    topics: tuple
    field: str
    values: tuple  # any of these texts
    from_ms: int = 0
    to_ms: int = FOREVER

    def names(self, event):
        return self.has_value(event) and self.from_ms <= event.time_ms < self.to_ms

    def has_value(self, event):
        if event.topic not in self.topics:
            return False
        if self.field in ('site', 'key'):
            return any(is_within(event.key, value) for value in self.values)
        return str(event.fields.get(self.field)) in self.values  # 4711 and "4711" are one card, and "0004711" is another.


class Table:
    """A lookup table, with every version that it has had. The first version also covers all earlier time."""

    def __init__(self, rows):
        self.versions, self.backdated = [(0, rows)], []

    def change(self, now_ms, rows):
        self.versions.append((now_ms, rows))

    def backdate(self, key, from_ms, to_ms):
        """Gives the period today's rows for this key, or all of them, for good."""
        self.backdated.append((key, from_ms, to_ms, self.at(FOREVER)))

    def erase(self, erased):
        """No version has had these rows, each a key and a value. The operator then recomputes the past."""
        for past in (self.versions, self.backdated):
            past[:] = [(*when, dict(rows.items() - erased)) for *when, rows in past]

    def at(self, time_ms):
        """The rows just before that time."""
        rows = next(rows for since_ms, rows in reversed(self.versions) if since_ms < time_ms)
        for key, from_ms, to_ms, newer in self.backdated:
            if from_ms < time_ms <= to_ms:
                sources = {each: newer if not key or is_within(each, key) else rows for each in rows | newer}
                rows = {each: source[each] for each, source in sources.items() if each in source}
        return rows


# Windows. Each function returns the start and the end of the window that has this event.


def two_seconds(event):
    start_ms = event.time_ms // SHORT_MS * SHORT_MS
    return start_ms, start_ms + SHORT_MS


def midnight_before(time_ms, zone):
    return datetime.fromtimestamp(time_ms // 1000, zone).replace(hour=0, minute=0, second=0, fold=0)


def ms(moment):
    return round(moment.timestamp() * 1000)


def day_in(zone, event):
    start = midnight_before(event.time_ms, zone)
    return ms(start), ms(start + timedelta(days=1))


def amsterdam_day(event):
    return day_in(ZONES['ams'], event)


def day_of_site(event):
    return day_in(ZONES[event.site], event)


def amsterdam_month(event):
    start = midnight_before(event.time_ms, ZONES['ams']).replace(day=1)
    return ms(start), ms((start + timedelta(days=31)).replace(day=1))


# Queries, by their result topics. folder.py has the same ones in SQL.


@dataclass(frozen=True)
class Query:
    topic: str
    window: Callable
    group: Callable  # (event, tenants) gives a result's key and its other texts, or None if the event does not count
    total: Callable  # (event, prices, folder) gives what the event adds to the result's column `total`
    shows: tuple = ('site', 'key')  # the events' fields that a result carries


def cost(event, prices, _folder):
    return event.fields['used'] * prices.get(event.site, 0)


def cost_with_fee(event, prices, folder):
    return cost(event, prices, folder) + folder.fee


def used(event, _prices, _folder):
    return event.fields['used']


def holder(event, _tenants):
    return (event.key, event.fields['person']) if 'person' in event.fields else None


QUERIES = {
    'bills': Query('energy', two_seconds, lambda e, tenants: (tenants[e.key], '') if e.key in tenants else None, cost, ()),
    'daily': Query('energy', amsterdam_day, lambda e, tenants: (e.key, tenants.get(e.key, 'nobody')), cost_with_fee),
    'monthly': Query('energy', amsterdam_month, lambda e, _: (e.key, ''), used),  # The product adds up `daily` instead.
    'local': Query('energy', day_of_site, lambda e, _: (e.key, ''), used),
    'visits': Query('doors', amsterdam_day, holder, lambda *_: 1, ('site', 'key', 'person')),
}


@dataclass(frozen=True)
class Folder:
    tenants: dict  # by the key of a meter
    queries: dict  # the path of each query's file, by its result topic
    fee: int = 0  # a constant in the SELECT of the query daily
    sink: str = 'doors'  # the name of the sink of the topic doors
    table: str = 'doors'  # and its table
    retention_days: int | None = None  # of the topic doors, if the folder states it

    def jobs(self):
        """Each job, with what it depends on. A plan shows a job as changed exactly if that differs."""
        settings = {'bills': self.tenants, 'daily': (self.tenants, self.fee)}
        queries = {f'query {path.rpartition("/")[2]}': settings.get(topic) for topic, path in self.queries.items()}
        return queries | {f'sink {self.sink}': self.table, 'sink readings': None, 'sink results': self.queries.keys() & QUERIES}

    def but(self, **changes):
        return replace(self, **changes)


@dataclass
class Model:
    folders: list  # each folder that was applied, the present one last
    tenants: Table
    prices: Table  # by site
    events: list = field(default_factory=list)  # those that still count
    letters: list = field(default_factory=list)  # events that a mapping has refused; they count once they are replayed
    erasures: list = field(default_factory=list)  # each with the time of its request, and the events that it has left
    alarms: set = field(default_factory=set)  # the doors that a live event has opened without a badge
    missed: set = field(default_factory=set)  # by n, the events that the log has deleted before their sink read them
    retention_days: int = 7

    @property
    def folder(self):
        return self.folders[-1]

    def apply(self, folder, now_ms):
        self.folders.append(folder)
        self.tenants.change(now_ms, folder.tenants)
        self.retention_days = folder.retention_days or self.retention_days  # A setting that leaves the folder stays.

    def may_refuse(self, folder):
        """Where a job would write what another one has written, or a sink would continue in another table."""
        is_renamed = folder.jobs().keys() - self.folder.jobs() and self.folder.jobs().keys() - folder.jobs()
        return bool(is_renamed) or folder.table != self.folder.table

    def erase(self, erasure, now_ms):
        """It takes what has arrived so far. A later event is stored as usual, whatever its time."""
        self.events = [event for event in self.events if not erasure.names(event)]
        self.letters = [event for event in self.letters if not erasure.names(event)]
        self.erasures.append((erasure, now_ms, {event.n for event in self.events}))

    def is_erased_history(self, event):
        """No import may bring such an event."""
        return any(erasure.names(event) and event.time_ms <= made_ms for erasure, made_ms, _ in self.erasures)

    def replay(self):
        self.events += [replace(event, source='replay') for event in self.letters]
        self.letters = []

    def replaced_by(self, events):
        """All events of exactly their key, from the first one's time to the last one's."""
        key, times = events[0].key, [event.time_ms for event in events]
        return [e for e in self.events if e.key == key and min(times) <= e.time_ms <= max(times)]

    def replace_readings(self, events):
        replaced = self.replaced_by(events)
        self.events = [event for event in self.events if event not in replaced] + events

    def undo(self, source):
        self.events = [event for event in self.events if event.source != source]

    def rows(self, topic, now_ms):
        """What each reader of the topic shows, each row once and in any order."""
        if topic in QUERIES:
            return self.results(QUERIES[topic], now_ms)
        return [(e.key, e.time_ms, e.n, e.fields.get('used')) for e in self.events if e.topic == topic]

    def lacks_in_sink(self, topic, row):
        """The sink reports these as a loss. All other readers have them from the lake."""
        return topic not in QUERIES and row[2] in self.missed

    def least_rows(self, topic, now_ms):
        """A result may lack a later event that has an erased value, if its window had ended and lies within the erased period."""
        query, unsure = QUERIES.get(topic), set()
        for (erasure, made_ms, left), event in product(self.erasures if query else (), self.events):
            is_later = event.n not in left and erasure.has_value(event)
            windows = query.window(event), amsterdam_day(event)  # The product makes months of days.
            is_reached = any(erasure.from_ms <= start and end <= min(made_ms, erasure.to_ms) for start, end in windows)
            if is_later and is_reached and erasure.field in query.shows:
                unsure.add(event.n)
        return replace(self, events=[event for event in self.events if event.n not in unsure]).rows(topic, now_ms)

    def results(self, query, now_ms):
        """A window that has ended has results. It uses the lookup tables as they were at its end."""
        totals = defaultdict(int)
        for event in self.events:
            start_ms, end_ms = query.window(event)
            if event.topic == query.topic and end_ms <= now_ms and (group := query.group(event, self.tenants.at(end_ms))):
                key, label = group
                totals[key, start_ms, label] += query.total(event, self.prices.at(end_ms), self.folder)
        return [(*place, total) for place, total in totals.items()]
