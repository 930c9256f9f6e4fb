"""Gives the sites of `./run up` the name and the time zone that fleet/sites.csv gives real ones."""

import argparse
import json
import os
import subprocess
import zoneinfo
from pathlib import Path

from procs import wait_until, write_text
from security import Security


def zone_name(text: str) -> str:
    try:
        return zoneinfo.ZoneInfo(text).key
    except (OSError, ValueError, zoneinfo.ZoneInfoNotFoundError):
        raise argparse.ArgumentTypeError(f'"{text}": expected a time zone, such as Europe/Amsterdam') from None


def machine_zone() -> str:
    try:
        return zone_name((os.environ.get('TZ') or os.path.realpath('/etc/localtime')).rpartition('zoneinfo/')[2].lstrip(':'))
    except argparse.ArgumentTypeError:
        return 'UTC'


def kept_zones(path: Path, agents: list[str], chosen: str | None) -> dict[str, str]:
    """The zone of each agent, for where sites.csv names none. `path` keeps them, since another zone would move its days."""
    zones: dict[str, str] = json.loads(path.read_text()) if path.exists() else {}
    zones |= {agent: chosen or zones.get(agent) or machine_zone() for agent in agents}
    if agents:
        write_text(path, json.dumps(zones))
    return zones


def labels_of(agent: str, zone: str, given: dict[str, str]) -> dict[str, str]:
    """`given` is the agent's row of a sites.csv, if it has one."""
    own = {name: value for name, value in given.items() if name and name != 'bundle'}
    return {'name': agent.replace('-', ' ').capitalize(), 'zone': zone} | own


def label_sites(security: Security, brokers: str, labels: dict[str, dict[str, str]]) -> None:
    """A gateway creates the topic when the first site has reported."""
    lines = ''.join(f'labels/{agent} {json.dumps({"v": 1, "labels": own})}\n' for agent, own in labels.items())
    command = [security.program, 'produce', 'edgelog.sites', '--key-separator', ' ', '--brokers', brokers]

    def store() -> bool:
        words = [*command, *security.client_flags('admin')]
        return subprocess.run(words, input=lines, capture_output=True, text=True, check=False).returncode == 0

    if labels:
        wait_until(store, 'the sites have their names and zones', 60)
