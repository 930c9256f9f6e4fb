// Fields of events as people read them. The shipped mappings end a field's name with its unit.
import { label, number, written } from './ui.js';

const units = {
  c: '°C',
  percent: '%',
  ppm: 'ppm',
  hpa: 'hPa',
  lux: 'lx',
  w: 'W',
  wh: 'Wh',
  m3: 'm³',
  va: 'VA',
  var: 'var',
  v: 'V',
  mv: 'mV',
  a: 'A',
  hz: 'Hz',
  dbm: 'dBm',
  db: 'dB',
};
const measures =
  /^(.*(?:temperature|setpoint|point|humidity|moisture|valve|battery|pressure|co2|illuminance|power|energy\w*|used|returned|volume|voltage|current|frequency|rssi|snr))_([a-z0-9]+)$/;

// temperature_c: {title: 'Temperature', unit: '°C'}. Nested names keep the device's own spelling.
export function fieldOf(name) {
  const [, stem, suffix] = measures.exec(name) ?? [];
  const known = Object.hasOwn(units, suffix ?? ''),
    title = known ? stem : name;
  return {
    title: { co2: 'CO₂', rssi: 'RSSI', snr: 'SNR' }[known && title] ?? (/^[a-z][a-z0-9_]*$/.test(title) ? label(title) : title),
    unit: known ? units[suffix] : '',
  };
}

// `text` is the value as the device wrote it, so that no number is rounded.
export function shown(name, value, text) {
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (typeof value !== 'number') return text;
  const { unit } = fieldOf(name);
  if (!unit) return text.includes('.') ? written(text, false) : text; // It may be a card's or a serial number.
  if (unit === 'Wh' && value >= 10_000) return `${(value / 1000).toLocaleString(undefined, { maximumFractionDigits: 6 })} kWh`;
  return `${written(text)} ${unit}`;
}

// Of a device's latest value, without the path that the mapping has put before it.
export const plainTitle = (v) =>
  label(`${v.name.slice(0, -v.field.length).replaceAll('/', ' ')}${fieldOf(v.field.replace(/^(decoded|extra)\./, '')).title}`);

// The condition of a limit, which is also the title of its alarm: "temperature_c above 28" is "Temperature above 28 °C".
export const plainCondition = (text) =>
  text.replace(/(?<=^|\s)(?:decoded\.)?(\w+) (above|below) (-?[\d.]+(?:e[+-]?\d+)?)/i, (_, name, test, limit) =>
    `${fieldOf(name).title} ${test} ${/e/i.test(limit) ? number(Number(limit)) : written(limit)}\u00a0${fieldOf(name).unit}`.trim(),
  );

// What a device measures comes before what its maker adds.
export const isMinor = (v) =>
  /^(extra\.|battery_|link_quality$|rssi_|snr_|firmware$|online$|name$|stream$|device$|uptime|f_?cnt$|f_?port$)/.test(v.field);

export const isRaw = (v) => /^extra(\.|$)/.test(v.field);

const movements = ['opened', 'closed', 'forced', 'held_open'],
  requests = ['badge', 'exit_button', 'doorbell'];
const says = (d, words) => d.values.some((v) => v.field === 'event' && words.includes(v.value));
export const hasContact = (d) => says(d, movements) || d.values.some((v) => v.field === 'open' && typeof v.value === 'boolean');
export const isDoor = (d) => d.topic === 'doors' || hasContact(d) || says(d, requests);

const ofOneEntry = [
  'person',
  'person_name',
  'card',
  'reader',
  'reason',
  'method',
  'result',
  'direction',
  'name',
  'auth_id',
  'code_id',
];

// The values that describe a device as it is now. Who came last is no state of a door: beside "forced", that name
// would accuse the wrong person. A maker's own field may hold a name too, so a door shows only texts that we know.
export function presentValues(d) {
  if (!isDoor(d)) return d.values;
  const newest = (field) =>
    d.values
      .filter((v) => v.field === field)
      .sort((a, b) => a.event_ms - b.event_ms)
      .at(-1);
  const entries = d.values.filter((v) => v.field === 'event' && v.value === 'badge');
  const isState = (v) =>
    chartable(v.value) &&
    v.field !== 'open' &&
    !isRaw(v) &&
    !ofOneEntry.includes(v.field) &&
    (typeof v.value === 'boolean' || fieldOf(v.field).unit || !entries.some((entry) => entry.key === v.key));
  return [...['open', 'event', 'state'].map(newest).filter(Boolean), ...d.values.filter(isState)];
}

// The name that a caretaker has given it, else the one from its network server or UniFi console. Another maker's `name`
// may be a person's.
const namesItself = (v) => ['dev_eui', 'extra.event_object_id'].includes(v.field) || v.field.startsWith('decoded.');
export const deviceTitle = (d) =>
  d.given_name || (d.values.some(namesItself) && d.values.findLast((v) => v.field === 'name')?.text) || d.name;

// "Freezer, Kitchen"
export const devicePlace = (d) => [deviceTitle(d), d.room].filter(Boolean).join(', ');

export const chartable = (value) => typeof value === 'number' || typeof value === 'boolean';

// The top-level fields of a JSON object as a Map of {value, text}; null for anything else.
export function fieldsOf(json) {
  const texts = new Map();
  let object;
  try {
    object = JSON.parse(json, function keep(name, value, context) {
      if (typeof value === 'number' && context) texts.set(this, (texts.get(this) ?? new Map()).set(name, context.source));
      return value;
    });
  } catch {
    return null;
  }
  if (object === null || typeof object !== 'object' || Array.isArray(object)) return null;
  const text = (name, value) =>
    texts.get(object)?.get(name) ?? (typeof value === 'string' ? value : value === null ? '' : JSON.stringify(value));
  return new Map(Object.entries(object).map(([name, value]) => [name, { value, text: text(name, value) }]));
}

// Red is for dangers, so that smoke stands out among doors and loose covers. The titles are those of alert-kinds.md.
const dangerTitles = ['Smoke', 'Gas', 'Carbon monoxide', 'Heat', 'Duress', 'Water leak'];
export const alarmLevel = (...titles) => (titles.some((title) => dangerTitles.includes(title)) ? 'critical' : 'warning');
