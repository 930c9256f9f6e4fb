"""What `./run up --pipeline` must know of a folder before its programs start. They explain a file that is wrong."""

import csv
import re
import tomllib
from pathlib import Path
from typing import Any

from procs import Trouble


def settings_in(path: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(path.read_text(encoding='utf-8-sig'))
    except (OSError, ValueError):
        return {}


def tables_in(value: object) -> list[dict[str, Any]]:
    """Of [[KEY]], or of [KEY.NAME]."""
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    return [item for item in items if isinstance(item, dict)]


def check(folder: Path) -> None:
    if not folder.is_dir():
        raise Trouble(f'--pipeline: there is no folder {folder}; examples/pipeline is one to copy')


def connectors_of(folder: Path) -> list[dict[str, Any]]:
    settings = settings_in(folder / 'connect.toml')
    return [table for kind in ('sink', 'source', 'lake') for table in tables_in(settings.get(kind))]


def connections_of(folder: Path) -> list[str]:
    names = {str(connector.get('connection', '')) for connector in connectors_of(folder)}
    return sorted(name for name in names if re.fullmatch(r'[a-z0-9_-]{1,100}', name))


def has_own_addresses(folder: Path) -> bool:
    """The form of version 0.9, with mapping.toml or with URLs in connect.toml, which `edgelog apply` does not take."""
    if connections_of(folder) or (folder / 'fleet').exists():
        return False
    return (folder / 'mapping.toml').exists() or any(table.keys() & {'database', 'url'} for table in connectors_of(folder))


def uses_lake(folder: Path) -> bool:
    return any('lake' in topic for topic in tables_in(settings_in(folder / 'topics.toml')))


def sites_of(folder: Path) -> dict[str, dict[str, str]]:
    """The cells of fleet/sites.csv, by agent."""
    try:
        lines = (folder / 'fleet/sites.csv').read_text(encoding='utf-8-sig', errors='replace').splitlines()
        header, *rows = csv.reader(lines, delimiter=max(',;\t', key=lines[0].count))
    except (OSError, IndexError, csv.Error):
        return {}
    sites = [
        {name.strip().lower(): cell.strip() for name, cell in zip(header, row, strict=False) if cell.strip()} for row in rows
    ]
    return {site.pop('agent'): site for site in sites if 'agent' in site}


def mapping_of(folder: Path, agent: str) -> Path | str:
    """A file, the name of a mapping that ships, or nothing. An agent without a row gets the first row's."""
    if (folder / 'mapping.toml').exists():
        return folder / 'mapping.toml'
    sites = sites_of(folder)
    site = sites.get(agent) or next(iter(sites.values()), {})
    bundle = folder / 'fleet' / site.get('bundle', '')
    for table in tables_in(settings_in(bundle / 'bundle.toml').get('input')):
        if name := re.sub(r'\$\{(\w+)\}', lambda column: site.get(column[1].lower(), ''), str(table.get('mapping', ''))):
            return bundle / name if name.endswith('.toml') else name
    return ''


def topics_of_agents(folder: Path, agents: list[str]) -> list[str]:
    """For --topics. Those that a mapping names in full exist from the start, unless topics.toml has them."""
    files = [mapping for agent in agents if isinstance(mapping := mapping_of(folder, agent), Path)]
    rules = [rule for file in files for rule in tables_in(settings_in(file).get('topic'))]
    streams = {str(event.get('stream', '')) for rule in rules for event in tables_in(rule.get('event'))}
    names = sorted(
        name for name in streams - settings_in(folder / 'topics.toml').keys() if re.fullmatch(r'[\w.-]{1,249}', name, re.A)
    )
    return [*(f'{name}:3' for name in names), '*']
