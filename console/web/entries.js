// Events as a table with a column for each field, such as who came through which door, for a period, with a download.
import { download } from './download.js';
import { count, field, fromLocal, h, link, menu, plural, progress, status, table, time } from './ui.js';
import { fieldOf, fieldsOf, shown } from './values.js';

const page = 100, columnsMax = 16, downloadBytesMax = 200e6, dayMs = 864e5;
const periods = [['1', 'Last 24 hours'], ['7', 'Last 7 days'], ['30', 'Last 30 days'], ['all', 'All'], ['dates', 'Choose days']];
const leading = ['event', 'result', 'person_name', 'person', 'direction', 'method', 'card', 'reader', 'open'];
const alarming = new Set(['denied', 'forced', 'held_open']);
let search = null;  // what the steps have found for the present address
addEventListener('hashchange', () => (search = null));

// Both days are included, and are those of the page's time zone.
function period({ period: days = '7', since, until }) {
  if (days !== 'dates') return { from_ms: Number(days) > 0 ? Math.max(0, Date.now() - days * dayMs) : '' };
  const midnight = (day, later) => {
    const local = Date.parse(`${day}T00:00Z`) + later * dayMs;
    return Number.isNaN(local) ? '' : Math.max(0, fromLocal(local));
  };
  return { from_ms: midnight(since, 0), to_ms: midnight(until, 1) };
}

// With `device`, only that one's events.
export async function load({ name, query }, api, device) {
  const id = JSON.stringify([name, query]);
  if (search?.id !== id) {
    const filter = { key: device ?? query.key, whole_key: device && 1, text: query.text, ...period(query) };
    search = { id, device, filter, next: query.cursor, messages: [], scanned: 0, running: true };
  }
  const s = search;
  if (s.running) {
    const step = await api('messages', { ...s.filter, order: 'newest', cursor: s.next, limit: page - s.messages.length });
    const read = step.messages.map((m) => ({ ...m, fields: fieldsOf(m.value) }));
    Object.assign(s, { messages: [...s.messages, ...read], scanned: s.scanned + step.scanned, remaining: step.remaining, next: step.next });
    s.running &&= step.next !== '' && s.messages.length < page;
  }
  return { entries: s, again_ms: s.running ? 0 : undefined };
}

// A step that meets a new field returns other columns, and the file begins again with them.
const fetchSheet = (topic, filter) => async (api, tell) => {
  let parts = [], events = 0, bytes = 0, known = {}, cursor = '';
  for (;;) {
    const step = await api(`topics/${encodeURIComponent(topic)}/csv`, { ...filter, ...known, cursor });
    const grown = parts.length > 0 && step.header !== parts[0];
    known = { columns: step.columns, other: step.other, until: known.until ?? step.end };
    if (grown) [parts, events, bytes, cursor] = [[], 0, 0, ''];
    if (grown) continue;
    parts.push(...(parts.length ? [] : [step.header]), step.csv);
    if (!(cursor = step.next)) return parts;
    if ((bytes += step.csv.length) > downloadBytesMax) throw new Error('This is too much for a browser. Choose a shorter period, or run: edgelog consume --csv');
    tell(`${plural((events += step.events), 'event')} so far${step.scanned ? `, ${count(step.remaining)} to scan` : ''}`);
  }
};

function fieldColumn(name, messages) {
  const cell = ({ fields }) => {
    if (!fields?.has(name)) return null;
    const { value, text } = fields.get(name), words = shown(name, value, text).slice(0, 200);
    return ['event', 'result'].includes(name) && alarming.has(value) ? status('warning', words) : words;
  };
  const all = (type) => messages.every((m) => !m.fields?.has(name) || typeof m.fields.get(name).value === type);
  return { name: fieldOf(name).title || '""', num: all('number'), narrow: messages.some((m) => m.fields?.get(name)?.text.length > 32) ? 'wide' : undefined, cell };
}

function columnsOf({ messages, device }) {
  const rank = (name) => (leading.includes(name) ? leading.indexOf(name) : name === 'extra' ? 99 : 50);
  const names = [...new Set(messages.flatMap((m) => [...m.fields?.keys() ?? []]))].sort((a, b) => rank(a) - rank(b));
  return { hidden: names.length - columnsMax, columns: [
    { name: 'Time', narrow: 'main', cell: (m) => h('span', { title: time.full(m.time_ms) }, time.moment(m.time_ms)) },
    !device && { name: 'Device', narrow: 'wide', cell: (m) => (m.key?.includes('/') ? link('devices', m.key) : m.key) },
    ...names.slice(0, columnsMax).map((name) => fieldColumn(name, messages)),
    messages.some((m) => !m.fields) && { name: 'Value', narrow: 'wide', cell: (m) => !m.fields && (m.value ?? m.value_base64 ?? '(tombstone)').slice(0, 200) },
  ].filter(Boolean) };
}

function summary(s, hidden, { route: { query }, set, reload }) {
  const button = (name, onclick) => h('button', { type: 'button', class: 'quiet', onclick }, name);
  if (s.running) return [button('Stop', () => ((s.running = false), reload())), progress(s)];
  return [button('Refresh', () => ((search = null), reload())), query.cursor && button('Newest', () => set({ cursor: '' }, { push: true })),
    s.next && button('Older', () => set({ cursor: s.next }, { push: true })),
    h('span', { role: 'status' }, `${plural(s.messages.length, 'event')}, newest first`, hidden > 0 && `; the download has ${plural(hidden, 'more column')}`)];
}

export function render({ name: topic, entries: s, failure }, context) {
  if (failure) return h('p', { class: 'pages' }, failure);
  const { route: { query }, set, redraw } = context, { columns, hidden } = columnsOf(s);
  const change = (id) => (value) => set({ [id]: value, cursor: '' });
  const day = (id, name) => h('label', {}, h('span', {}, name),
    h('input', { type: 'date', name: id, value: query[id] ?? '', onchange: (event) => change(id)(event.target.value) }));
  return h('div', {},
    h('div', { class: 'tools' },
      !s.device && field('key', 'Site or device', query.key, 'site/device', change('key')),
      field('text', 'Person or text', query.text, 'Search', change('text')),
      menu('period', 'Period', periods, query.period ?? '7', change('period')),
      query.period === 'dates' && [day('since', 'First day'), day('until', 'Last day')]),
    h('p', { class: 'pages' }, h('span', { class: 'steps' }, summary(s, hidden, context)),
      download([topic, s.filter.key?.replace(/\/$/, '')].filter(Boolean).join('-'), fetchSheet(topic, s.filter), redraw)),
    table({ caption: 'Events', columns, rows: s.messages, key: (m) => `${m.partition}:${m.offset}`,
      empty: s.running ? 'Nothing yet.' : 'No matching events in this period.' }));
}
