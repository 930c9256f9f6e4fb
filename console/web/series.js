// A chart of one numeric field of one device. Like a search it loads in steps; afterwards it adds what is new.
import { get } from './api.js';
import { chart, stateChart } from './chart.js';
import { start } from './events.js';
import { missingNotes } from './missing.js';
import { deviceName } from './names.js';
import { chartTools, chosenDays, fixedPeriod, lastNight, periodId, periodText } from './period.js';
import { none } from './sources.js';
import { heldPoints, limitsOf, newTrack, readStep } from './tracks.js';
import { field, h, link, menu, number, plural, progress, suggesting } from './ui.js';
import { devicePlace, fieldOf } from './values.js';

const periods = [
  ['15m', '15 minutes'],
  ['1h', '1 hour'],
  ['6h', '6 hours'],
  ['night', 'Last night'],
  ['1d', '24 hours'],
  ['7d', '7 days'],
  ['30d', '30 days'],
  ['365d', '365 days'],
  ['0', 'All'],
];
let series = null; // what the steps have read for the present address
addEventListener('hashchange', () => (series = null));

// "All" names no offset, which a viewer may not do.
export function chartPeriod(from, query) {
  if (fixedPeriod(query)) return fixedPeriod(query);
  if (from === 'night') return lastNight();
  return from === '0' ? {} : from === 'dates' ? chosenDays(query) : start(from);
}

// A topic's chart of a device is the same as on that device's page.
async function findDevice(s) {
  const answer = await get('devices', { key: s.key, values: 1 }).catch(() => null);
  s.device = answer ? answer.devices[0] : s.device;
  s.latest = s.device?.values.find((v) => v.key === s.key && v.topic === s.topic && v.field === s.field);
}

// With `device`, the chart stays with that key. `latest` and `setpoint` are among the device's latest values.
export async function load({ name, query }, api, device, { latest, setpoint } = {}) {
  const id = JSON.stringify([name, periodId(query), device]),
    period = chartPeriod(query.from ?? '1d', query),
    ask = (wanted) => api('series', wanted);
  if (series?.id !== id) {
    const keys = device
      ? [device]
      : [...new Set((await api('messages', { limit: 200, names: 1 })).messages.map((m) => m.key).filter(Boolean))].sort();
    const track = newTrack(name, device ?? query.key ?? keys[0], query.field);
    series = { id, keys, fixed: !!device, is_state: typeof latest?.value === 'boolean', ...track };
  }
  const s = Object.assign(series, { period });
  if (device) s.latest = latest;
  else if (s.key?.includes('/') && !s.remaining) await findDevice(s);
  let more = await readStep([s], ask, period);
  if (s.field === 'temperature_c' && (setpoint || s.fields.includes('setpoint_c')))
    s.setpoint ??= newTrack(name, setpoint?.key ?? s.key, 'setpoint_c');
  if (s.setpoint) more = (await readStep([Object.assign(s.setpoint, { latest: setpoint })], ask, period)) || more;
  return { series: s, again_ms: more ? 0 : undefined };
}

const describer =
  (unit) =>
  ({ mean, min, max }) =>
    (min === max ? `${number(min)} ${unit}` : `${number(Number(mean.toPrecision(5)))} ${unit} (${number(min)} to ${number(max)})`)
      .replace('  ', ' ')
      .trim();

// Over months, a setpoint's daily steps would be a solid block, so its mean stands for them.
const levelled = (track) => (point) =>
  track.step_ms > 6 * 36e5 && point.min !== point.max ? { ...point, last: point.mean } : point;

// Two fields may differ only in their unit.
function titleOf(name) {
  const { title, unit } = fieldOf(name);
  return unit ? `${title}, ${unit}` : name;
}

export function render(data, { route: { query }, set, redraw }) {
  const { series: s, failure, more_fields = [], chosen_field = s?.field, limit_lines: limits } = data;
  if (failure) return h('p', { class: 'pages' }, failure);
  const device = suggesting(
    field('search', 'Device', s.key, 'site/device', (typed) => set({ key: typed })),
    s.keys.map((one) => [one, deviceName(one)]),
  );
  const key = s.fixed ? '' : (s.key ?? '');
  const values = s.points.reduce((sum, point) => sum + point.count, 0),
    names = [...new Set([...(chosen_field === s.field ? s.fields : []), ...more_fields, chosen_field])].filter(Boolean);
  const known = limitsOf(s, data.device ?? s.device, s.period, data.now_ms, redraw),
    points = heldPoints(s, s.period, known),
    setpoints = s.setpoint && heldPoints(s.setpoint, s.period, known).map(levelled(s.setpoint));
  const which = /setpoint/.test(s.field) ? 'last' : 'mean';
  const { unit } = fieldOf(s.field ?? ''),
    drawing = { label: `${s.field} of ${s.key}`, points, period: s.period, missing: s.missing, redraw };
  return h(
    'div',
    { class: 'tall' },
    h(
      'div',
      { class: 'tools' },
      !s.fixed && device,
      menu(
        'field',
        'Field',
        names.map((name) => [name, titleOf(name)]),
        chosen_field,
        (name) => set({ key, field: name }),
      ),
      chartTools(periods, query.from ?? '1d', query, (id) => (value) => set({ key, [id]: value })),
    ),
    h('div', {}, periodText(s.period)),
    h('p', { class: 'lead' }, s.device && link('devices', s.device.key, devicePlace(s.device))),
    missingNotes(s.missing),
    h(
      'div',
      {},
      points.length > 0 &&
        (s.is_state
          ? stateChart({ ...drawing, words: s.field === 'open' ? ['closed', 'open'] : ['no', 'yes'] })
          : chart({ ...drawing, unit, describe: describer(unit), limits, setpoints, which })),
    ),
    h(
      'p',
      { class: 'pages' },
      s.remaining
        ? progress(s)
        : values || s.missing.length
          ? plural(values, 'value')
          : none('This device sent no such numbers in this period.'),
    ),
  );
}
