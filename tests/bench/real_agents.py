"""Real agents among the synthetic sites of `./run bench gateway --only tls`. Each reads its events from a pipe."""

import json
import re
import subprocess
import threading
import time
from datetime import datetime
from pathlib import Path

from procs import Trouble, metrics, ready, wait_until

DRAIN_SECONDS = 600
SMOKE_TOPIC = 'rooms'


class RealAgents:
    """Sites that are enrolled in `folder` already. Their status pages are on ports from `admin_port` on."""

    def __init__(self, program: Path, folder: Path, names: list[str], mqtt_port: int, admin_port: int) -> None:
        self.made = 0
        self.admins = [f'127.0.0.1:{admin_port + i}' for i in range(len(names))]
        self.ended = threading.Event()
        self.feeder: threading.Thread | None = None
        self.smoke_raised = 0
        self.logs = [folder / f'{name}.log' for name in names]
        self.agents = []
        for name, admin, path in zip(names, self.admins, self.logs, strict=True):
            own = folder / f'{name}.pem'
            settings = {
                'id': name,
                'data': folder / name,
                'admin': admin,
                'stdin': 'json',
                'drain': f'{DRAIN_SECONDS}s',
                'uplink-port': mqtt_port,
                'uplink-ca-file': folder / 'ca.pem',
                'uplink-certificate-file': own,
                'uplink-key-file': own,
            }
            command = [program, *(word for key, value in settings.items() for word in (f'--{key}', str(value)))]
            with path.open('ab') as log:
                self.agents.append(
                    subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=log, bufsize=0)
                )

    def wait_until_ready(self) -> None:
        wait_until(lambda: all(ready(f'http://{admin}') for admin in self.admins), 'the real agents are ready', 300)

    def begin(self, interval: int) -> None:
        """Gives each agent an event every `interval` seconds, spread evenly."""
        for number in range(len(self.agents)):
            self._write(number, {'stream': SMOKE_TOPIC, 'device': 'detector', 'smoke': False})
        self.feeder = threading.Thread(target=self._feed, args=(interval,), daemon=True)
        self.feeder.start()

    def _feed(self, interval: int) -> None:
        began, count = time.monotonic(), len(self.agents)
        while count and not self.ended.wait(began + self.made * interval / count - time.monotonic()):
            event = {
                'stream': 'events',
                'device': 'thermostat',
                'n': self.made // count,
                'temperature': 20.5,
                'setpoint': 21.0,
                'heating': True,
            }
            self._write(self.made, event)
            self.made += 1

    def _write(self, turn: int, event: dict[str, object]) -> None:
        if pipe := self.agents[turn % len(self.agents)].stdin:
            pipe.write(json.dumps(event).encode() + b'\n')

    def raise_smoke(self, count: int) -> range:
        """At the next `count` agents, each from a new detector. Gives the detectors' numbers."""
        detectors = range(self.smoke_raised, self.smoke_raised + min(count, len(self.agents)))
        for number in detectors:
            self._write(number, {'stream': SMOKE_TOPIC, 'device': f'detector-{number}', 'n': number, 'smoke': True})
        self.smoke_raised = detectors.stop
        return detectors

    def connected_since(self, since: float) -> float:
        """Waits until all have connected after that time, and gives the time of the last, by their logs."""

        def times() -> list[float]:
            lines = (re.findall(r'^(\S+) .*uplink connected to', log.read_text(), re.MULTILINE) for log in self.logs)
            return [datetime.fromisoformat(found[-1]).timestamp() for found in lines]

        wait_until(lambda: all(at > since - 1 for at in times()), 'the real agents are back', DRAIN_SECONDS)
        return max(times(), default=since)

    def largest_backlog(self) -> int:
        return max((int(metrics(f'http://{admin}')['edgelog_agent_backlog_events']) for admin in self.admins), default=0)

    def drain(self) -> None:
        """Returns when the log has all their events."""
        self.ended.set()
        if self.feeder:
            self.feeder.join()
        for agent in self.agents:
            if agent.stdin:
                agent.stdin.close()
        for agent, log in zip(self.agents, self.logs, strict=True):
            if agent.wait(DRAIN_SECONDS + 60):
                raise Trouble(f'a real agent did not deliver its events:\n{log.read_text()[-2000:]}')

    def stop(self) -> None:
        self.ended.set()
        for agent in self.agents:
            agent.kill()
            agent.wait()


class SmokeWatch:
    """A consumer that notes when it gets each detector's smoke."""

    def __init__(self, brokers: str) -> None:
        self.arrivals: dict[int, float] = {}
        self.ended = threading.Event()
        self.reader = threading.Thread(target=self._read, args=(brokers,), daemon=True)
        self.reader.start()

    def _read(self, brokers: str) -> None:
        from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

        consumer = Consumer({'bootstrap.servers': brokers, 'group.id': 'smoke', 'enable.auto.commit': False})
        consumer.assign([TopicPartition(SMOKE_TOPIC, 0, OFFSET_BEGINNING)])
        while not self.ended.is_set():
            message = consumer.poll(0.2)
            if message is not None and not message.error() and (event := json.loads(message.value()))['smoke']:
                self.arrivals.setdefault(event['n'], time.time())
        consumer.close()

    def arrival_of(self, detectors: range) -> float:
        """Waits for all of them, and gives the time of the last."""
        wait_until(lambda: all(one in self.arrivals for one in detectors), 'the smoke is in the log', DRAIN_SECONDS)
        return max(self.arrivals[one] for one in detectors)

    def close(self) -> None:
        self.ended.set()
        self.reader.join()
