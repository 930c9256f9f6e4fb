"""What one site costs on its link and its disk, beside a Mosquitto bridge and a NATS leaf node. It needs root.

  ./run bench link                  about 10 minutes, nearly all of them idle
  ./run bench link --seconds 120    shorter; an idle figure needs at least two keep-alive periods
  ./run bench link --thin           a backlog and a door over four thin links; about 8 minutes

All cases run side by side, each site in a network namespace of its own. Link figures are IP bytes in both directions on
a veth without loss or delay. Months are projections to 30 days; the output says how each was made.
On a metered link, pings must still come within the four minutes of many NATs, and make up most of an idle month.
ext4 without a journal can add 4 KiB of metadata to the write of a lone event.

With --thin, the link sets the figures and not the processor. Sites use the kernel's own TCP and congestion control. At 500 B/s,
headers, acknowledgements, heartbeats and doors take a fifth of the bytes, and the link is idle for a fifth of the time: more
bytes under way would raise the rate a little, but door events would miss their limit.
"""

import datetime
import itertools
import json
import os
import re
import shutil
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from procs import Trouble, programs, say

from tests.bench import link_thin, natscluster
from tests.bench.link_sites import SERVER, BridgeServer, BridgeSite, EdgelogServer, EdgelogSite, NatsServer, NatsSite, run
from tests.connect import house
from tests.support import harness
from tests.support.shaped_link import enter_own_network

DAY, MONTH = 86_400, 30 * 86_400
ETHERNET_HEADER = 14
PACE, PAUSE_MIN = 60, 0.3  # of the house; a shorter pause would let TCP's delayed ACKs ride along
METERED = 'link = "metered"'
PULSE = {'edgelog': 900, 'metered': 3600}  # seconds between the heartbeats of an idle site
STREAMS = {'contact': 'doors', 'motion': 'doors', 'temperature': 'climate', 'humidity': 'climate', 'illuminance': 'climate'}
DOOR = ('events/doors/front', '{"open":true,"badge":"04A2B9"}')
METHOD = f"""How the months were projected:
  idle:  the rate over whole periods between the link's regular exchanges. edgelog also pays for its heartbeats, every
         15 minutes or, if metered, every hour, each at the bytes of the agent's goodbye, which contains one; and for a
         daily renewal, at the bytes of a whole enrolment. "95 topics" also has a neighbour that reconnects every 20 s.
  house: the idle month, plus the house's events a month times the bytes that an event added to a replay. The replay
         begins after noon of the recording's middle day, at {PACE} times the pace, but shortens no pause below {PAUSE_MIN} s.
         The metered site's linger is shortened alike. Doors and motion go at once. Pings that events save still count.
  lone:  door events two seconds apart: on the link, the median of the second after each, less an idle second; on the
         disk, the mean of the process's write_bytes, which leaves out the file system's journal. Without a journal it
         includes metadata, which other writers on the same disk raise."""


class Link:
    """Gives the calling thread a network whose only way out is a veth to the servers. Only IP packets cross it."""

    def __init__(self, number):
        enter_own_network()
        outside, far = ['nsenter', '-t', os.getpid(), '-n'], f'site{number}'
        macs = [f'02:00:00:00:{number:02x}:0{end}' for end in (1, 2)]
        run('ip', 'link', 'add', 'wan', 'address', macs[1], 'type', 'veth', 'peer', far, 'address', macs[0], 'netns', os.getpid())
        for there, device, end in ((outside, far, 1), ([], 'wan', 2)):
            run(*there, 'ip', 'address', 'add', f'10.99.{number}.{end}/24', 'dev', device)
            run(*there, 'ip', 'link', 'set', device, 'gso_max_segs', 1, 'up')
            run(*there, 'ip', 'neighbour', 'add', f'10.99.{number}.{3 - end}', 'lladdr', macs[2 - end], 'dev', device)
        run('ip', 'route', 'add', SERVER, 'via', f'10.99.{number}.1')

    def bytes(self):
        counts = [int(word) for word in re.search(r'wan:(.*)', Path('/proc/thread-self/net/dev').read_text())[1].split()]
        return counts[0] + counts[8] - ETHERNET_HEADER * (counts[1] + counts[9])

    def cost(self, action):
        before = self.bytes()
        action()
        time.sleep(1)
        return self.bytes() - before


def recorded_house():
    """Events a day, and (time, topic, payload) from noon of the middle day on."""
    events = set()
    for name, row in house.recorded():
        at = datetime.datetime.fromisoformat(row['epoch']).timestamp()
        fields = {key: row[key] for key in ('epoch', 'attribute', 'value', 'unit') if row.get(key)}
        payload = json.dumps(fields, ensure_ascii=False, separators=(',', ':'))
        events.add((at, f'events/{STREAMS.get(row["attribute"], "house")}/{re.sub("[^a-z0-9]+", "-", name.lower())}', payload))
    days = sorted({at // DAY for at, _, _ in events})
    return len(events) / len(days), sorted(event for event in events if event[0] >= (days[len(days) // 2] + 0.5) * DAY)


def send_all(site, events):
    """Returns when the server has them."""
    total = site.delivered()
    for pause, topic, payload in events:
        time.sleep(pause)
        site.publish(topic, payload)
        total += 1
    site.wait(lambda: site.delivered() >= total, f'the events of {site.folder.name} arrive')


def idle(site, link, seconds):
    """A rare exchange would fall into the window once more or less by chance, so only whole periods count."""
    starts, last, changed, end = [], link.bytes(), 0, time.monotonic() + seconds
    while (now := time.monotonic()) < end:
        if (count := link.bytes()) != last:
            if not starts or now - changed > 0.6:
                starts.append((now, last))
            last, changed = count, now
        time.sleep(0.25)
    if len(starts) < 2:
        raise Trouble(f'{site.folder.name}: fewer than two exchanges in {seconds} s: raise --seconds')
    send_all(site, [(0, *DOOR)])  # a site that has lost its server is cheap too
    time.sleep(1)
    return {'rate': (starts[-1][1] - starts[0][1]) / (starts[-1][0] - starts[0][0]), 'goodbye': link.cost(site.keeper.stop)}


def replay(site, link, seconds, events):
    paced, length = [], 0
    for (before, _, _), (at, topic, payload) in itertools.pairwise(events):
        pause = max((at - before) / PACE, min(at - before, PAUSE_MIN))
        if (length := length + pause) > seconds:
            break
        paced.append((pause, topic, payload))
    began = time.monotonic()
    cost = link.cost(lambda: send_all(site, paced))
    return {'bytes': cost, 'events': len(paced), 'seconds': time.monotonic() - began}


def lone(site, link, seconds):
    def written():
        return int(re.search(r'^write_bytes: (\d+)', Path(f'/proc/{site.keeper.pid}/io').read_text(), re.M)[1])

    count, total = seconds // 2, site.delivered()
    costs, marks = [], [written()]
    for _ in range(count):
        costs.append(link.cost(lambda: site.publish(*DOOR)))
        time.sleep(1)
        marks.append(written())
    site.wait(lambda: site.delivered() >= total + count, f'the events of {site.folder.name} arrive')
    half = count // 2
    return {
        'bytes': statistics.median(costs),
        'written': (marks[-1] - marks[0]) / count,
        'later': (marks[-1] - marks[-1 - half]) / half,
    }


def reconnect(site, _link, seconds):
    for _ in range(seconds // 20):
        time.sleep(20)
        site.keeper.kill()
        site.keeper.start()
    return {}


def measure(number, site, case, seconds):
    link = Link(number)
    try:
        enrolment = link.cost(site.enrol) if isinstance(site, EdgelogSite) else 0
        site.connect()
        send_all(site, [(0, f'events/{stream}/first', '{}') for stream in ('doors', 'climate', 'house')])
        time.sleep(15)  # whatever follows a start is over
        return {'enrolment': enrolment, **case(site, link, seconds)}
    finally:
        site.stop()


def plan(work, programs_folder, events, servers):
    """{(product, case): (site, function)}. Appends what it starts to `servers`."""

    def server(kind, *more):
        servers.append(kind(work / f'server-{len(servers)}', *more, 9000 + 10 * len(servers)))
        return servers[-1]

    plain, crowded, bridge = server(EdgelogServer, programs_folder), server(EdgelogServer, programs_folder), server(BridgeServer)
    crowded.create_topics(95)
    cases = {'idle': idle, 'lone': lone} | ({'house': lambda *given: replay(*given, events)} if events else {})
    sites = {
        ('edgelog', 'crowded'): (EdgelogSite(work / 'crowded', crowded), idle),
        ('edgelog', 'neighbour'): (EdgelogSite(work / 'neighbour', crowded), reconnect),
    }
    for name, case in cases.items():
        sites['edgelog', name] = EdgelogSite(work / f'site-{name}', plain), case
        sites['bridge', name] = BridgeSite(work / f'link-{name}', bridge), case
        sites['nats', name] = NatsSite(work / f'leaf-{name}', server(NatsServer)), case
        sites['metered', name] = EdgelogSite(work / f'sim-{name}', plain, f'{METERED}\nlinger = "{300 // PACE}s"'), case
    return sites


def report(found, events_a_day, seconds):
    def idle_month(product, case='idle'):
        figures = found[product, case]
        pulses = MONTH / PULSE[product] if PULSE.get(product, 0) > seconds else 0  # else the rate has them
        return (figures['rate'] * MONTH + pulses * figures['goodbye'] + 30 * figures['enrolment']) / 1e6

    def house_month(product):
        figures = found[product, 'house']
        each = (figures['bytes'] - found[product, 'idle']['rate'] * figures['seconds']) / figures['events']
        return idle_month(product) + 30 * events_a_day * each / 1e6

    def written(product, key):
        return 'not durable' if product == 'bridge' else f'{found[product, "lone"][key] / 1000:.1f}'

    def row(title, cell, goal):
        print(f'| {title} | {" | ".join(cell(product) for product in ("edgelog", "metered", "bridge", "nats"))} | {goal} |')

    print(f'| | edgelog | `{METERED}` | Mosquitto bridge | NATS {natscluster.VERSION} leaf | goal |\n{"| --- " * 6}|')
    row('idle site, MB a month', lambda product: f'{idle_month(product):.1f}', '7')
    row('the same with 95 topics', lambda product: f'{idle_month(product, "crowded"):.1f}' if product == 'edgelog' else '', '7')
    if events_a_day:
        row('the recorded house, MB a month', lambda product: f'{house_month(product):.1f}', '32; 18 if metered')
    row(
        'bytes on the link for one lone event',
        lambda product: f'{found[product, "lone"]["bytes"] - found[product, "idle"]["rate"]:.0f}',
        '',
    )
    row('KB written for one lone durable event', lambda product: written(product, 'written'), '6.5')
    row('the same in the second half', lambda product: written(product, 'later'), '')
    replayed = f'{found["edgelog", "house"]["events"]} of its {events_a_day:.0f} events a day' if events_a_day else 'no recording'
    print(f'\nEach case ran for {seconds} s. The house: {replayed}.\n{METHOD}')


def main():
    parser = harness.parser(__doc__, prog='./run bench link', builds=True)
    parser.add_argument('--seconds', type=int, help='how long each case runs (default: 480; 180 with --thin)')
    parser.add_argument('--thin', action='store_true', help='measure delivery over thin links instead')
    parser.add_argument('--dir', default='/var/tmp', help='where to work; its disk is the one that is measured')
    args = parser.parse_args()
    args.seconds = args.seconds or (180 if args.thin else 480)
    os.environ['PATH'] += ':/usr/sbin'
    work, servers = Path(tempfile.mkdtemp(prefix='edgelog-link-', dir=args.dir)), []
    work.chmod(0o755)
    try:
        programs_folder = programs(args.bin)
        natscluster.Nats.fetch_server()
        enter_own_network()
        run('ip', 'address', 'add', SERVER, 'dev', 'lo')
        if args.thin:
            link_thin.main(work, programs_folder, args.seconds, servers)
            return 0
        events_a_day, events = recorded_house() if (house.RECORDINGS / 'nordwijk').is_dir() else (0, [])
        sites = plan(work, programs_folder, events, servers)
        say(f'{len(sites)} sites run for about {args.seconds + 30} s')
        with ThreadPoolExecutor(len(sites)) as threads:
            runs = {
                key: threads.submit(measure, number, site, case, args.seconds)
                for number, (key, (site, case)) in enumerate(sites.items(), 1)
            }
            found = {key: one.result() for key, one in runs.items()}
        for key, figures in found.items():
            say(f'{" ".join(key)}: ' + ', '.join(f'{name} {value:.1f}' for name, value in figures.items()))
        report(found, events_a_day, args.seconds)
        return 0
    except (Trouble, OSError) as error:
        say(f'bench: {error}')
        return 1
    finally:
        for one in servers:
            one.stop()
        shutil.rmtree(work, ignore_errors=True)


if __name__ == '__main__':
    sys.exit(main())
