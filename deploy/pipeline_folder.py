"""What `./run up --pipeline` must know of a folder before its programs start. They explain a file that is wrong."""

import codecs
import csv
import json
import re
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from procs import Trouble


def text_in(path: Path) -> str:
    is_utf16 = path.read_bytes().startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return path.read_text(encoding='utf-16' if is_utf16 else 'utf-8-sig', errors='replace')


def settings_in(path: Path) -> dict[str, Any]:
    try:
        return tomllib.loads(text_in(path))
    except (OSError, ValueError):
        return {}


def tables_in(value: object) -> list[dict[str, Any]]:
    """Of [[KEY]], or of [KEY.NAME]."""
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    return [item for item in items if isinstance(item, dict)]


def check(folder: Path) -> None:
    if not folder.is_dir():
        raise Trouble(f'--pipeline: there is no folder {folder}; examples/pipeline is one to copy')
    if (folder / 'fleet/sites.csv').exists() and not sites_of(folder):
        raise Trouble(f'{folder}/fleet/sites.csv: expected a header with the columns agent and bundle, and a row for each site')


def connectors_of(folder: Path) -> list[dict[str, Any]]:
    further = [path for path in folder.glob('connect/**/*.toml') if '/.' not in str(path.relative_to(folder))]
    files = [settings_in(path) for path in (folder / 'connect.toml', *further)]
    return [table for settings in files for kind in ('sink', 'source', 'lake') for table in tables_in(settings.get(kind))]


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


def plain_cell(cell: str) -> str:
    """Without the apostrophe with which `edgelog pull` keeps a spreadsheet from seeing a formula."""
    return re.sub(r"^'(?=[-+=@])", '', cell.strip())


def rows_from_header(lines: list[str]) -> list[list[str]]:
    """A spreadsheet may put a title or a line such as sep=; above the header."""
    for number, line in enumerate(lines):
        delimiter = max(',;\t|', key=line.count)
        cells = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True))
        if {'agent', 'bundle'} <= {cell.strip().lower() for cell in cells}:
            return list(csv.reader(lines[number:], delimiter=delimiter, skipinitialspace=True))
    return [[]]


def sites_of(folder: Path) -> dict[str, dict[str, str]]:
    """The cells of fleet/sites.csv, by agent."""
    try:
        header, *rows = rows_from_header(text_in(folder / 'fleet/sites.csv').splitlines())
    except (OSError, csv.Error):
        return {}
    sites = [
        {name.strip().lower(): plain_cell(cell) for name, cell in zip(header, row, strict=False) if cell.strip()}
        for row in rows
        if row != header
    ]
    return {site.pop('agent'): site for site in sites if 'agent' in site}


@dataclass
class Bundle:
    """What a site on this machine takes of its bundle. Its inputs have addresses of their own, all at one Mosquitto."""

    mapping: Path | str = ''  # a file, or the name of a mapping that ships
    input_keys: str = ''  # further lines of the [[input]] table
    subscribes: bool = False  # Only such an input has filters.
    streams: str = ''  # [stream.NAME] tables
    other_inputs: tuple[dict[str, Any], ...] = ()

    def further_tables(self, mosquitto_port: int) -> str:
        """As on a managed site, each further input subscribes."""
        address = {'kind': 'mqtt', 'host': '127.0.0.1', 'port': mosquitto_port}
        return ''.join(f'[[input]]\n{toml_lines(table | address)}' for table in self.other_inputs) + self.streams


def toml_lines(table: dict[str, Any]) -> str:
    return ''.join(f'{json.dumps(key)} = {json.dumps(value, ensure_ascii=False, default=str)}\n' for key, value in table.items())


def with_cells(value: object, cells: dict[str, str]) -> object:
    """Replaces each ${COLUMN}."""
    if isinstance(value, list):
        return [with_cells(item, cells) for item in value]
    return re.sub(r'\$\{([^}]*)\}', lambda column: cells.get(column[1].lower(), ''), value) if isinstance(value, str) else value


def mapping_in(bundle: Path, name: str) -> Path | str:
    if not name.endswith('.toml'):
        return name
    return bundle / name if (bundle / name).exists() or not (bundle.parent / name).exists() else bundle.parent / name


def keys_of_site(table: dict[str, Any]) -> dict[str, Any]:
    return {key: table[key] for key in ('time_zone', 'filters') if key in table}


def further_input(bundle: Path, table: dict[str, Any]) -> dict[str, Any]:
    """One without a mapping changes an input of the real site's own file, for which the default mapping stands in."""
    return {
        'name': table.get('name', ''),
        'mapping': mapping_in(bundle, str(table.get('mapping', 'json'))),
        **keys_of_site(table),
    }


def bundle_of(folder: Path, agent: str) -> Bundle:
    """An agent without a row gets the first row's."""
    if (folder / 'mapping.toml').exists():
        return Bundle(folder / 'mapping.toml')
    sites = sites_of(folder)
    cells = sites.get(agent, next(iter(sites.values()), {})) | {'agent': agent}
    place = folder / 'fleet' / cells.get('bundle', '')
    settings = settings_in(place / 'bundle.toml')
    inputs = [{key: with_cells(value, cells) for key, value in table.items()} for table in tables_in(settings.get('input'))]
    first, *others = sorted(inputs, key=lambda table: (table.get('name') != 'site', 'mapping' not in table)) or [{}]
    streams = settings['stream'] if isinstance(settings.get('stream'), dict) else {}
    return Bundle(
        mapping=mapping_in(place, str(first.get('mapping', ''))),
        input_keys=toml_lines(keys_of_site(first)),
        subscribes='filters' in first,
        streams=''.join(
            f'[stream.{json.dumps(topic)}]\n{toml_lines(table)}' for topic, table in streams.items() if isinstance(table, dict)
        ),
        other_inputs=tuple(further_input(place, table) for table in others),
    )


def topics_of_agents(folder: Path, agents: list[str]) -> list[str]:
    """For --topics. Those that a mapping names in full exist from the start, unless topics.toml has them."""
    bundles = [bundle_of(folder, agent) for agent in agents]
    mappings = [*(bundle.mapping for bundle in bundles), *(table['mapping'] for each in bundles for table in each.other_inputs)]
    files = [mapping for mapping in mappings if isinstance(mapping, Path)]
    rules = [rule for file in files for rule in tables_in(settings_in(file).get('topic'))]
    streams = {str(event.get('stream', '')) for rule in rules for event in tables_in(rule.get('event'))}
    names = sorted(
        name for name in streams - settings_in(folder / 'topics.toml').keys() if re.fullmatch(r'[\w.-]{1,249}', name, re.A)
    )
    return [*(f'{name}:3' for name in names), '*']
