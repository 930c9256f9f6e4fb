"""What a long read costs the others: the time until a producer has its acknowledgement, and until an alarm is posted."""

import contextlib
import json
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.compat.batches import batch
from tests.compat.raw import Connection
from tests.support import harness
from tests.support.alerting import Webhook, start_watch
from tests.support.building import ORIGIN
from tests.support.installation import Installation
from tests.support.world import now_ms

ALARMS, PAUSE_S, EVENTS_PER_ALARM = 8, 0.02, 50


@contextlib.contextmanager
def reading(log: Installation, sql: str) -> Iterator[None]:
    """Asks the question again and again."""

    def ask() -> None:
        while not ended.is_set():
            subprocess.run([log.bin / 'edgelog', 'query', sql], env=log.environment, capture_output=True, check=True)

    ended = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        asking = pool.submit(ask)
        try:
            yield
        finally:
            ended.set()
        asking.result()


def acknowledged_ms(client: Connection, key: str, **event: object) -> float:
    made = batch(
        [json.dumps(event).encode()],
        -1,
        -1,
        -1,
        [now_ms()],
        [key.encode()],
        headers=[(name.encode(), value) for name, value in ORIGIN.items()],
    )
    began = time.monotonic()
    assert client.produce('alarms', made)['error'] == 0
    return 1000 * (time.monotonic() - began)


def posted_at(hook: Webhook, key: str) -> float:
    def found() -> list[float]:
        return [at for at, body in zip(hook.arrivals, hook.posts, strict=False) if key in json.dumps(body)]

    return float(harness.until(found, f'the alarm of {key} is posted')[0])


def measure_phase(name: str, client: Connection, hook: Webhook, site: str) -> None:
    acknowledgements, raised = [], {}
    for number in range(ALARMS):
        key = f'{site}/detector-{number}'
        raised[key] = time.time()
        acknowledgements.append(acknowledged_ms(client, key, smoke=True))
        for _ in range(EVENTS_PER_ALARM):
            time.sleep(PAUSE_S)
            acknowledgements.append(acknowledged_ms(client, f'{site}/hall', battery_percent=90))
    alarms = [1000 * (posted_at(hook, key) - at) for key, at in raised.items()]
    print(
        f'  {name:24}producer: median {statistics.median(acknowledgements):.1f} ms, '
        f'p99 {statistics.quantiles(acknowledgements, n=100)[-1]:.1f}; '
        f'alarm: median {statistics.median(alarms):.0f} ms, slowest {max(alarms):.0f}',
        flush=True,
    )


def measure_delays(log: Installation, sql: str) -> None:
    log.topic('alarms')
    with Webhook() as hook, Connection(log.port) as client:
        watch = start_watch(log.bin, log.folder, log.brokers, hook.notify_table(), alert_after='1h')
        log.started.callback(watch.stop)
        harness.until(lambda: any(key == 'read/alarms' for key, *_ in log.read('edgelog.alerts')), 'watch reads the topic')
        acknowledged_ms(client, 's0/first', smoke=True)
        posted_at(hook, 's0/first')
        measure_phase('without a long read', client, hook, 's1')
        with reading(log, sql):
            measure_phase('with a long read', client, hook, 's2')
