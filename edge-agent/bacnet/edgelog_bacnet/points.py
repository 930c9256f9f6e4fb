"""The file of points: `discover` writes it, people edit it in a spreadsheet, and `run` reads it."""

import codecs
import csv
import difflib
import io
import ipaddress
import math
import re
import unicodedata
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import NamedTuple

from . import model

COLUMNS = ('device', 'point', 'field', 'value', 'unit', 'description', 'device_id', 'address', 'object', 'edgelog_factor')
NEEDED_COLUMNS = {'device_id', 'object'}
BACNET_PORT = 47808
INSTANCE_MAX = 4_194_302
NAME_BYTES_MAX = 256  # the agent's limit for the name of a device
ONLINE = 'online'  # the point under which a device's own state is sent
FORMULA_STARTS = ('=', '+', '-', '@')
BYTE_ORDER_MARKS = {codecs.BOM_UTF8: 'utf-8', codecs.BOM_UTF16_LE: 'utf-16-le', codecs.BOM_UTF16_BE: 'utf-16-be'}
ENCODING_ADVICE = 'save the file as "CSV UTF-8", or name its encoding, as in --charset windows-1252'

NUMERIC_TYPES = {
    'analog-input': 'ai',
    'analog-output': 'ao',
    'analog-value': 'av',
    'large-analog-value': 'lav',
    'integer-value': 'iv',
    'positive-integer-value': 'piv',
    'accumulator': 'acc',
    'pulse-converter': 'pc',
}
BINARY_TYPES = {'binary-input': 'bi', 'binary-output': 'bo', 'binary-value': 'bv'}
MULTI_STATE_TYPES = {'multi-state-input': 'msi', 'multi-state-output': 'mso', 'multi-state-value': 'msv'}
OBJECT_TYPES = NUMERIC_TYPES | BINARY_TYPES | MULTI_STATE_TYPES  # each with its usual abbreviation


class ObjectId(NamedTuple):
    type: str
    instance: int

    def __str__(self) -> str:
        return f'{self.type}:{self.instance}'


@dataclass(frozen=True, slots=True)
class Point:
    name: str
    object: ObjectId
    field: str = ''  # empty: it is guessed from the name and the unit
    inverted: bool = False  # a boolean field is true while the object is inactive
    unit: str = ''  # counts where the device names none that fits the field
    unit_overrules: bool = False  # it counts whatever the device says, and an accumulator's Scale does not
    factor: float = 1.0  # multiplies the device's number


@dataclass
class Device:
    name: str
    id: int
    address: str  # empty: it is found by broadcast
    points: list[Point]


class BadFile(Exception):
    """Its text has one line for each mistake."""


def parse_address(text: str) -> str:
    """Returns the address in full: IP:PORT, or NETWORK:STATION@IP:PORT behind a router. Raises ValueError."""
    found = re.fullmatch(r'((\d{1,5}):(?:(\d{1,3})|0x(?:[0-9a-f]{2})+)@)?([\d.]+)(?::(\d{1,5}))?', text.lower())
    if found:
        behind_router, network, station, ip, port = found.groups()
        with suppress(ValueError):
            if 0 < int(network or 1) < 65535 and int(station or 0) < 256 and 0 < int(port or BACNET_PORT) < 65536:
                return f'{behind_router or ""}{ipaddress.IPv4Address(ip)}:{int(port or BACNET_PORT)}'
    raise ValueError(f'expected an address such as 192.168.1.20:47808, or 2001:5@192.168.1.20 behind a router; got "{text}"')


def parse_object(text: str) -> ObjectId:
    found = re.fullmatch(r'([a-z][a-z\s_-]*?)[\s:,_-]*(\d{1,7})', text.lower())
    kind = re.sub('[^a-z]', '', found[1]) if found else ''
    for name, short in OBJECT_TYPES.items():
        if found and kind in (name.replace('-', ''), short) and int(found[2]) <= INSTANCE_MAX:
            return ObjectId(name, int(found[2]))
    raise ValueError(f'expected an analog, binary or multi-state object, such as analog-input:1; got "{text}"')


def parse_device_id(text: str) -> int:
    """A spreadsheet may have added thousands separators or decimals: 1,001 and 1.001 and 1001.0 are all 1001."""
    found = re.fullmatch(r"(\d+|[1-9]\d{0,2}(?:[,. '\u2019\u202f]\d{3})+)(?:[.,]00?)?", text)
    if found and (number := int(re.sub(r'\D', '', found[1]))) <= INSTANCE_MAX:
        return number
    raise ValueError(f'expected a device_id from 0 to {INSTANCE_MAX}; got "{text}"')


def parse_factor(text: str) -> float:
    """A spreadsheet writes 0.1 as 0,1 in many countries, so 1,000 and 1.000 may each be one or a thousand."""
    number = text.replace('\u2212', '-')
    if re.fullmatch(r'[+-]?[1-9]\d{0,2}[,.]\d{3}', number):
        raise ValueError(f'the edgelog_factor "{text}" has two meanings; write {re.sub("[,.]", "", number)} or {number}0')
    if re.fullmatch(r'[+-]?(\d+[,.]?\d*|[,.]\d+)([eE][+-]?\d+)?', number or '1'):
        factor = float(number.replace(',', '.') or 1)
        if factor != 0 and math.isfinite(factor):
            return factor
    raise ValueError(f'expected an edgelog_factor such as 40 or 0.1, other than 0; got "{text}"')


def parse_point(row: dict[str, str]) -> Point:
    object_id = parse_object(row['object'])
    written = row['field'].lower()
    field = written.removeprefix('not ').strip()
    if field and field not in model.FIELDS:
        close = difflib.get_close_matches(field, model.FIELDS, 1)
        raise ValueError(f'no field is called "{field}"; expected {close[0] if close else ", ".join(model.FIELDS)}')
    if field in model.FACTORS and object_id.type not in NUMERIC_TYPES:
        raise ValueError(f'the field {field} needs a number, and {object_id} has states')
    if field in model.BOOLEANS and object_id.type in MULTI_STATE_TYPES:
        raise ValueError(f'the field {field} is true or false, and {object_id} has several states; use "value"')
    if written != field and field not in model.BOOLEANS:
        raise ValueError(f'"not" goes only before {", ".join(model.BOOLEANS)}')
    overrules = row['unit'].lower().startswith('always ')
    unit = model.unit_named(row['unit'][len('always ') :].strip() if overrules else row['unit'])
    if overrules and field in model.FACTORS and unit not in model.FACTORS[field]:
        raise ValueError(f'expected one of {", ".join(model.FACTORS[field])} for {field}; got "{unit}"')
    factor = parse_factor(row['edgelog_factor'])
    if factor != 1 and (object_id.type not in NUMERIC_TYPES or field in (*model.BOOLEANS, *model.TEXTS)):
        raise ValueError('an edgelog_factor multiplies a number, and this point gives a state; leave it empty')
    return Point(row['point'] or str(object_id), object_id, field, written != field, unit, overrules, factor)


def decoded(data: bytes, charset: str) -> str:
    """Reads the encoding that a byte-order mark names, or else `charset`, or else UTF-8."""
    if data.startswith((b'PK\x03\x04', b'\xd0\xcf\x11\xe0')):
        raise BadFile('this is a workbook; save it as "CSV UTF-8"')
    encoding = next((name for mark, name in BYTE_ORDER_MARKS.items() if data.startswith(mark)), charset or 'utf-8')
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError as misfit:
        line = len(data[: misfit.start + 1].splitlines())
        raise BadFile(f'line {line}: the text is not {encoding}; {ENCODING_ADVICE}') from None
    if '\0' in text[:2]:
        raise BadFile(f'line 1: the text begins with a NUL, as UTF-16 without a byte-order mark does; {ENCODING_ADVICE}')
    return text.removeprefix('\ufeff')


def cleaned(cell: str) -> str:
    cell = unicodedata.normalize('NFC', cell)  # a name that looks the same must stay the same key
    cell = ' '.join(re.sub('[\0\x1a\u200b\ufeff]', '', cell).split())
    if found := re.fullmatch('="(.*)"', cell):
        return found[1]
    return cell[1:] if cell.startswith("'") and cell[1:].startswith((*FORMULA_STARTS, *'0123456789')) else cell


def column_names(cells: Sequence[str]) -> list[str]:
    return [re.sub(r'[\s-]+', '_', cell.lower()).replace('deviceid', 'device_id') for cell in cells]


def rows_of(text: str) -> Iterator[tuple[int, dict[str, str]]]:
    """Yields the line and the cells of each row below the header, which may follow a title."""
    for separator in ',;\t|':
        reader = csv.reader(io.StringIO(text, newline=None), delimiter=separator, skipinitialspace=True)
        header: list[str] = []
        for cells in ([cleaned(cell) for cell in row] for row in reader):
            if set(column_names(cells)) >= NEEDED_COLUMNS:
                header = column_names(cells)
                if twice := [name for name in COLUMNS if header.count(name) > 1]:
                    raise BadFile(f'line {reader.line_num}: two columns are called {twice[0]}')
            elif header and any(cells):
                yield reader.line_num, dict.fromkeys(COLUMNS, '') | dict(zip(header, cells, strict=False))
        if header:
            return
    raise BadFile('no line names the columns device_id and object; make the file with `edgelog-bacnet discover`')


def add_row(row: dict[str, str], line: int, devices: dict[str, Device], lines_by_key: dict[str, int]) -> None:
    device_id, point = parse_device_id(row['device_id']), parse_point(row)
    address = parse_address(row['address']) if row['address'] else ''
    name = row['device'] or str(device_id)
    if max(len(name.encode()), len(point.name.encode())) > NAME_BYTES_MAX:
        raise ValueError(f'a name may have {NAME_BYTES_MAX} bytes')
    device = devices.setdefault(name, Device(name, device_id, address, []))
    if device.id != device_id or (address and device.address and address != device.address):
        raise ValueError(f'"{name}" is already device {device.id} at {device.address}; give each device its own name')
    if point.name == ONLINE:
        raise ValueError(f'the point "{ONLINE}" says whether the device answers; choose another name')
    key = f'{name}/{point.name}'
    if lines_by_key.setdefault(key, line) != line:
        raise ValueError(f'line {lines_by_key[key]} already has the key "{key}"; rename or delete one of them')
    device.address = device.address or address
    device.points.append(point)


def read_points(data: bytes, charset: str = '') -> list[Device]:
    """Reads the file as a spreadsheet has saved it. Raises BadFile with every mistake."""
    devices: dict[str, Device] = {}
    lines_by_key: dict[str, int] = {}
    mistakes = []
    try:
        for line, row in rows_of(decoded(data, charset)):
            if not (row['device_id'] or row['object'] or row['address']):
                continue  # a heading or a note
            try:
                add_row(row, line, devices, lines_by_key)
            except ValueError as mistake:
                mistakes.append(f'line {line}: {mistake}')
    except csv.Error as mistake:
        mistakes.append(f'it is no CSV file: {mistake}')
    if mistakes or not devices:
        raise BadFile('\n'.join(mistakes) or 'it lists no points')
    return list(devices.values())


def as_cell(value: object) -> str:
    """Devices choose their own names, and a spreadsheet would run one that begins like a formula."""
    text = ' '.join(re.sub(r'[\x00-\x1f]', ' ', str(value)).split())
    return f"'{text}" if isinstance(value, str) and text.startswith(FORMULA_STARTS) else text


def as_csv(rows: Iterable[dict[str, object]]) -> bytes:
    text = io.StringIO()
    writer = csv.writer(text, lineterminator='\n')
    writer.writerow(COLUMNS)
    writer.writerows([as_cell(row.get(name, '')) for name in COLUMNS] for row in rows)
    # Excel needs the byte-order mark to recognise UTF-8.
    return text.getvalue().encode('ascii' if text.getvalue().isascii() else 'utf-8-sig')
