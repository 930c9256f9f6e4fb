// A chart of one numeric field of one device. Like a search it loads in steps; afterwards it adds what is new.
import { chart, stateChart } from './chart.js';
import { start } from './events.js';
import { field, h, menu, plural, progress } from './ui.js';
import { fieldOf } from './values.js';

const periods = [['15m', '15 minutes'], ['1h', '1 hour'], ['6h', '6 hours'], ['1d', '24 hours'], ['7d', '7 days'], ['30d', '30 days'], ['0', 'All']];
const pointsMax = 500;
let series = null;  // what the steps have read for the present address
addEventListener('hashchange', () => (series = null));

// Steps are powers of two, so finer buckets fit into coarser ones.
export function merged(points, stepMs) {
  const buckets = new Map();
  for (const point of points) {
    const at_ms = point.at_ms - (point.at_ms % stepMs), old = buckets.get(at_ms) ?? { ...point, count: 0 }, count = old.count + point.count;
    const { last, last_ms } = point.last_ms >= old.last_ms ? point : old;
    buckets.set(at_ms, { at_ms, count, mean: old.mean + (point.mean - old.mean) * (point.count / count),
      min: Math.min(old.min, point.min), max: Math.max(old.max, point.max), last, last_ms });
  }
  return [...buckets.values()].sort((a, b) => a.at_ms - b.at_ms);
}

// With `device`, the chart stays with that one.
export async function load({ name, query }, api, device) {
  // "All" names no offset, which a viewer may not do.
  const id = JSON.stringify([name, query, device]), period = query.from === '0' ? {} : start(query.from ?? '1d');
  if (series?.id !== id) {
    const keys = device ? [device] : [...new Set((await api('messages', { limit: 200 })).messages.map((m) => m.key).filter(Boolean))].sort();
    series = { id, keys, fixed: !!device, key: device ?? query.key ?? keys[0], field: query.field, fields: [], points: [], step_ms: 1, scanned: 0 };
  }
  const s = series, step = await api('series', { key: s.key, field: s.field, step_ms: s.step_ms, cursor: s.cursor, ...period });
  Object.assign(s, { field: step.field, fields: [...new Set([...s.fields, ...step.fields])].sort(), step_ms: step.step_ms,
    cursor: step.next || step.end, scanned: s.scanned + step.scanned, remaining: step.remaining });
  s.is_state ||= step.is_state;
  s.points = merged([...s.points, ...step.points], s.step_ms).filter((point) => point.at_ms + s.step_ms > (period.from_ms ?? 0));
  while (s.points.length > pointsMax) s.points = merged(s.points, (s.step_ms *= 2));
  return { series: s, again_ms: s.remaining ? 0 : undefined };
}

const describer = (unit) => ({ mean, min, max }) => (min === max ? `${min} ${unit}` : `${Number(mean.toPrecision(5))} ${unit} (${min} to ${max})`).replace('  ', ' ').trim();

// Two fields may differ only in their unit.
function titleOf(name) {
  const { title, unit } = fieldOf(name);
  return unit ? `${title}, ${unit}` : name;
}

export function render(data, { route: { query }, set, redraw }) {
  const { series: s, failure, more_fields = [], chosen_field = s?.field, limit_lines: limits } = data;
  if (failure) return h('p', { class: 'pages' }, failure);
  const device = field('search', 'Device', s.key, 'site/device', (typed) => set({ key: typed }));
  device.querySelector('input').setAttribute('list', 'keys');
  const key = s.fixed ? '' : s.key ?? '';
  const values = s.points.reduce((sum, point) => sum + point.count, 0), names = [...new Set([...(chosen_field === s.field ? s.fields : []), ...more_fields, chosen_field])].filter(Boolean);
  const { unit } = fieldOf(s.field ?? ''), drawing = { label: `${s.field} of ${s.key}`, points: s.points, redraw };
  return h('div', { class: 'tall' },
    h('div', { class: 'tools' }, !s.fixed && device, h('datalist', { id: 'keys' }, s.keys.map((value) => h('option', { value }))),
      menu('field', 'Field', names.map((name) => [name, titleOf(name)]), chosen_field, (name) => set({ key, field: name })),
      menu('from', 'Period', periods, query.from ?? '1d', (from) => set({ key, from }))),
    h('div', {}, values > 0 && (s.is_state
      ? stateChart({ ...drawing, words: s.field === 'open' ? ['closed', 'open'] : ['no', 'yes'] })
      : chart({ ...drawing, unit, describe: describer(unit), limits }))),
    h('p', { class: 'pages' }, s.remaining ? progress(s) : values ? plural(values, 'value') : 'This device sent no such numbers in this period.'));
}
