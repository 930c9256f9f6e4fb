// A building's temperatures as a table. Rooms that are well below their setpoint stand first, and raise no alarm.
import { alarming, alarmMark, deviceState, valueAge } from './devices.js';
import { listDownload } from './sheet.js';
import { ago, h, link, plural, section, status, table, tenths } from './ui.js';
import { deviceTitle, isMinor, presentValues, shown } from './values.js';

const coldDegrees = 2,
  fridgeDegrees = 8,
  tilesMax = 4;
const climate = [
  'temperature_c',
  'setpoint_c',
  'humidity_percent',
  'co2_ppm',
  'valve_percent',
  'mode',
  'heating',
  'running',
  'pressure_hpa',
  'dew_point_c',
];
const degrees = (value) => `${tenths(value)} °C`;
const numbers = (d, field) => d.values.filter((v) => v.field === field && typeof v.value === 'number');

// The table says all that the building's page has to say of such a device.
export const isOnlyClimate = (d) =>
  numbers(d, 'temperature_c').length > 0 && presentValues(d).every((v) => isMinor(v) || climate.includes(v.field));

// Of the same key. A device with one thermometer may also send each field under a key of its own.
export const beside = (d, temperature, field) =>
  d.values.find((v) => v.field === field && v.key === temperature.key) ??
  (numbers(d, 'temperature_c').length === 1 ? d.values.find((v) => v.field === field) : undefined);

const heats = (d, v) => !/^(off|cool|dry|fan)/i.test(beside(d, v, 'mode')?.text ?? '');

// A sensor goes by the lowest setpoint of its room. A fridge there is far colder than the room's other thermometers.
function roomSetpoint(d, temperature, room) {
  const warmest = Math.max(...room.flatMap((other) => numbers(other, 'temperature_c')).map((v) => v.value));
  if (!d.room || temperature.value <= 0 || warmest - temperature.value > fridgeDegrees) return undefined;
  return room
    .flatMap((other) => numbers(other, 'setpoint_c').filter((v) => heats(other, v)))
    .sort((a, b) => a.value - b.value)[0];
}

function rowOf(d, temperature, room) {
  const part = numbers(d, 'temperature_c').length > 1 ? temperature.key.slice(d.key.length) : '';
  const setpoint = beside(d, temperature, 'setpoint_c') ?? roomSetpoint(d, temperature, room);
  const difference = typeof setpoint?.value === 'number' ? Number((temperature.value - setpoint.value).toFixed(1)) : undefined;
  const cold = heats(d, temperature) && difference <= -coldDegrees;
  return { d, temperature, setpoint, difference, cold, title: deviceTitle(d) + part };
}

function measured(id, name, narrow) {
  const reading = (row) => (id === 'setpoint_c' ? row.setpoint : beside(row.d, row.temperature, id));
  const text = (v) =>
    id.endsWith('_c') && typeof v.value === 'number' ? degrees(v.value) : shown(id, v.value, v.text).slice(0, 40);
  const cell = (row, v = reading(row)) => v && (alarming(row.d, v) ? alarmMark(row.d, v, text(v)) : text(v));
  return { id, name, narrow, num: true, sort: true, ascending: id === 'temperature_c', of: (row) => reading(row)?.value, cell };
}

const nameOf = (row) => `${row.d.room} ${row.title}`.trim();
const byName = (a, b) => nameOf(a).localeCompare(nameOf(b), undefined, { numeric: true });
const nameCell = ({ d, title, temperature }) => [
  link('devices', d.key, d.room || title, { tab: 'chart', field: temperature.name }),
  d.room && h('span', { class: 'muted' }, ` ${title}`),
  h('span', { class: 'muted' }, valueAge(d, temperature, Date.now())),
  (!['ok', 'learning'].includes(d.state) || d.mutes.length > 0) && [' ', deviceState(d)],
];
const differenceCell = ({ cold, difference }) =>
  difference !== undefined &&
  (cold
    ? status('warning', `${tenths(difference)}\u00a0°C`)
    : h('span', { class: 'muted' }, `${difference > 0 ? '+' : ''}${tenths(difference)}\u00a0°C`));

const columns = (now) => [
  { id: 'name', name: 'Room', sort: true, of: nameOf, cell: nameCell },
  measured('temperature_c', 'Now'),
  measured('setpoint_c', 'Setpoint'),
  {
    id: 'difference',
    name: 'Difference',
    num: true,
    sort: true,
    ascending: true,
    of: (row) => row.difference,
    cell: differenceCell,
  },
  measured('valve_percent', 'Valve', 'hide'),
  measured('humidity_percent', 'Humidity', 'hide'),
  measured('co2_ppm', 'CO₂', 'hide'),
  {
    id: 'seen',
    name: 'Measured',
    num: true,
    sort: true,
    narrow: 'hide',
    of: (row) => row.temperature.event_ms,
    cell: (row) => ago(row.temperature.event_ms, now),
  },
];

// A room without the value comes last in both directions.
function order(column, sign) {
  if (!column) return (a, b) => (a.cold ? a.difference : 0) - (b.cold ? b.difference : 0);
  if (column.id === 'name') return (a, b) => sign * byName(a, b);
  const lacks = (row) => typeof column.of(row) !== 'number';
  return (a, b) => lacks(a) - lacks(b) || sign * (column.of(a) - column.of(b)) || 0;
}

function rowsOf(devices) {
  const rooms = Map.groupBy(devices, (d) => d.room || d);
  return devices.flatMap((d) => numbers(d, 'temperature_c').map((v) => rowOf(d, v, rooms.get(d.room || d)))).sort(byName);
}

// For the top of the page: on a phone, the table is some screens further down. A room shows its coldest reading.
export function coldRooms(devices) {
  const rows = rowsOf(devices)
    .filter((row) => row.cold)
    .sort(order());
  const cold = [...Map.groupBy(rows, (row) => row.d.room || row).values()].map(([coldest]) => coldest);
  const tile = ({ d, title, temperature, difference }) =>
    h(
      'li',
      {},
      link('devices', d.key, [h('span', { class: 'muted' }, d.room || title), degrees(temperature.value)], {
        tab: 'chart',
        field: temperature.name,
      }),
      status('warning', `${degrees(-difference)} below setpoint`),
      !['ok', 'learning'].includes(d.state) && deviceState(d),
    );
  const tiles = (some) => h('div', { class: 'totals' }, h('ul', { class: 'readings large' }, some.map(tile)));
  return (
    cold.length > 0 &&
    section(
      plural(cold.length, 'cold room'),
      tiles(cold.slice(0, tilesMax)),
      cold.length > tilesMax && h('details', {}, h('summary', {}, `${cold.length - tilesMax} more`), tiles(cold.slice(tilesMax))),
    )
  );
}

const sheetRow = (row, used) => ({
  room: row.d.room,
  device: row.title,
  key: row.temperature.key,
  ...Object.fromEntries(used.slice(1).map(({ id, of }) => [id === 'seen' ? 'measured_ms' : id, of(row)])),
});

export function render(site, devices, now, { route: { query }, set, redraw }) {
  const rows = rowsOf(devices);
  if (!rows.length) return false;
  const used = columns(now).filter((column) => rows.some((row) => column.of(row) !== undefined)),
    sort = query.rooms ?? '';
  rows.sort(
    order(
      used.find((column) => column.id === sort.replace('-', '')),
      sort.startsWith('-') ? -1 : 1,
    ),
  );
  return h(
    'div',
    { class: 'dense temperatures' },
    table({
      caption: 'Temperatures',
      columns: used.map((column, i) => (i < 4 ? { ...column, narrow: undefined } : column)),
      rows,
      sort,
      key: (row) => row.temperature.key,
      onsort: (rooms) => set({ rooms }),
    }),
    h(
      'p',
      { class: 'pages' },
      listDownload(`rooms-${site}`, async () => ({ rows: rows.map((row) => sheetRow(row, used)), next: null }), redraw),
    ),
  );
}
