// A building's temperatures as a table. The console decides what each is. Cold rooms stand first, and raise no alarm.
import { alarming, alarmMark, deviceState, valueAge } from './device_state.js';
import { listDownload } from './sheet.js';
import { ago, h, link, plural, section, status, table, tenths } from './ui.js';
import { deviceTitle, isMinor, presentValues, shown } from './values.js';

const tilesMax = 4,
  freshMs = 36e5;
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

export const byText = (a, b) => a.localeCompare(b, undefined, { numeric: true });

// Pairs of a room and its items. As for the console, "lobby" is "Lobby".
export const byRoom = (items, roomOf) =>
  [...Map.groupBy(items, (one) => roomOf(one).toLowerCase()).values()]
    .map((some) => [roomOf(some[0]), some])
    .sort(([a], [b]) => !a - !b || byText(a, b));

// The latest values that make one of the console's temperatures, each with its `device`.
export const sensorsOf = ({ sensors }, devices) =>
  sensors.map(({ device: key, name }) => {
    const device = devices.find((d) => d.key === key);
    return { ...device.values.find((v) => v.name === name), device };
  });

const sensorTitle = ({ device: d, key }) =>
  deviceTitle(d) + (numbers(d, 'temperature_c').length > 1 ? key.slice(d.key.length) : '');
const sensorLink = (v, text) => link('devices', v.device.key, text, { tab: 'chart', field: v.name });
const marked = (v, text) => (alarming(v.device, v) ? alarmMark(v.device, v, text) : text);

function rowOf(temperature, devices) {
  const sensors = sensorsOf(temperature, devices),
    { room, is_room, temperature_c, setpoint_c } = temperature;
  const difference = setpoint_c === undefined ? undefined : Number((temperature_c - setpoint_c).toFixed(1));
  return {
    ...temperature,
    sensors,
    difference,
    title: is_room ? room : [sensorTitle(sensors[0]), room].filter(Boolean).join(', '),
  };
}

const figure = (id, name, cell) => ({ id, name, num: true, sort: true, of: (row) => row[id], cell });

// Of several sensors with this value, the highest stands for the room.
function measured(id, name) {
  const reading = ({ sensors }) =>
    sensors
      .flatMap((v) => (beside(v.device, v, id) ? [{ ...beside(v.device, v, id), device: v.device }] : []))
      .sort((a, b) => alarming(b.device, b) - alarming(a.device, a) || b.value - a.value)[0];
  const cell = (row, v = reading(row)) => v && marked(v, shown(id, v.value, v.text).slice(0, 40));
  return { ...figure(id, name, cell), narrow: 'hide', of: (row) => reading(row)?.value };
}

const nameOf = (row) => `${row.room} ${row.is_room ? '' : row.title}`.trim();
const byName = (a, b) => byText(nameOf(a), nameOf(b));
// A phone has no room for the column with the age.
const ageIfOld = (ms, now) => now - ms > freshMs && [', ', ago(ms, now)];
const sensorState = (v) => [
  h('span', { class: 'muted' }, valueAge(v.device, v, Date.now()) || ageIfOld(v.event_ms, Date.now())),
  (!['ok', 'learning'].includes(v.device.state) || v.device.mutes.length > 0) && [' ', deviceState(v.device)],
];

// A room with several sensors opens the chart of their mean.
const rowLink = ({ room, sensors }, text) =>
  sensors.length === 1
    ? sensorLink(sensors[0], text)
    : link('sites', sensors[0].device.site, text, { value: 'temperature_c', compare: `room:${room}` });

function nameCell(row) {
  const [first, second] = row.sensors;
  if (!second)
    return [rowLink(row, row.title), row.is_room && h('span', { class: 'muted' }, ` ${sensorTitle(first)}`), sensorState(first)];
  const part = (v, i) => [i > 0 && ', ', sensorLink(v, sensorTitle(v)), ' ', marked(v, degrees(v.value)), sensorState(v)];
  return [rowLink(row, row.title), h('div', { class: 'muted sensors' }, 'Mean of ', row.sensors.map(part))];
}
const differenceCell = ({ cold, difference }) =>
  difference !== undefined &&
  (cold
    ? status('warning', `${tenths(difference)}\u00a0°C`)
    : h('span', { class: 'muted' }, `${difference > 0 ? '+' : ''}${tenths(difference)}\u00a0°C`));

const columns = (now) => [
  { id: 'name', name: 'Room', sort: true, of: nameOf, cell: nameCell },
  {
    ...figure('temperature_c', 'Now', ({ sensors, temperature_c: c }) =>
      sensors.length > 1 ? degrees(c) : marked(sensors[0], degrees(c)),
    ),
    ascending: true,
  },
  figure('setpoint_c', 'Setpoint', ({ setpoint_c }) => setpoint_c !== undefined && degrees(setpoint_c)),
  {
    id: 'difference',
    name: 'Difference',
    num: true,
    sort: true,
    ascending: true,
    of: (row) => row.difference,
    cell: differenceCell,
  },
  measured('valve_percent', 'Valve'),
  measured('humidity_percent', 'Humidity'),
  measured('co2_ppm', 'CO₂'),
  {
    id: 'seen',
    name: 'Measured',
    num: true,
    sort: true,
    narrow: 'hide',
    of: (row) => row.event_ms,
    cell: (row) => ago(row.event_ms, now),
  },
];

// A room without the value comes last in both directions.
function order(column, sign) {
  if (!column) return (a, b) => (a.cold ? a.difference : 0) - (b.cold ? b.difference : 0);
  if (column.id === 'name') return (a, b) => sign * byName(a, b);
  const lacks = (row) => typeof column.of(row) !== 'number';
  return (a, b) => lacks(a) - lacks(b) || sign * (column.of(a) - column.of(b)) || 0;
}

const rowsOf = ({ devices, temperatures = [] }) => temperatures.map((one) => rowOf(one, devices)).sort(byName);

// For the top of the page: on a phone, the table is some screens further down.
export function coldRooms(listed, now) {
  const cold = rowsOf(listed)
    .filter((row) => row.cold)
    .sort(order());
  const tile = (row) =>
    h(
      'li',
      {},
      rowLink(row, [h('span', { class: 'muted' }, row.title, ageIfOld(row.event_ms, now)), degrees(row.temperature_c)]),
      status('warning', `${degrees(-row.difference)} below setpoint`),
      row.sensors.length > 1 && h('span', { class: 'muted' }, `Mean of ${row.sensors.map(sensorTitle).join(', ')}`),
      row.sensors.every((v) => !['ok', 'learning'].includes(v.device.state)) && deviceState(row.sensors[0].device),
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
  room: row.room,
  device: row.sensors.map(sensorTitle),
  key: row.sensors.map((v) => v.key),
  ...Object.fromEntries(used.slice(1).map(({ id, of }) => [id === 'seen' ? 'measured_ms' : id, of(row)])),
});

export function render(site, listed, now, { route: { query }, set, redraw }) {
  const rows = rowsOf(listed);
  if (!rows.length) return false;
  const used = columns(now).filter((column) => rows.some((row) => column.of(row) !== undefined)),
    sort = query.rooms ?? '';
  const chosen = order(
    used.find((column) => column.id === sort.replace('-', '')),
    sort.startsWith('-') ? -1 : 1,
  );
  rows.sort(chosen);
  // The file has a request of its own, so that the audit trail has it.
  const readRows = async (api) => {
    const fresh = rowsOf(await api('devices', { site, sort: '-urgency', values: 1, limit: 500 }));
    return { rows: fresh.sort(chosen).map((row) => sheetRow(row, used)), next: null };
  };
  return h(
    'div',
    { class: 'dense temperatures' },
    table({
      caption: 'Temperatures',
      columns: used.map((column, i) => (i < 4 ? { ...column, narrow: undefined } : column)),
      rows,
      sort,
      key: (row) => row.sensors[0].key,
      onsort: (rooms) => set({ rooms }),
    }),
    h('p', { class: 'pages' }, listDownload(`rooms-${site}`, readRows, redraw)),
  );
}
