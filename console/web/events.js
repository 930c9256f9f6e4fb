// A topic's events: search and live tail. The console scans for a moment and returns a cursor; each load takes one such
// step, until the page is full or the topic ends.
import { downloadWithTimes } from './download.js';
import { fetchSheet } from './event_sheet.js';
import { missingNotes, withMissing } from './missing.js';
import { fixedPeriod, periodText } from './period.js';
import { none } from './sources.js';
import { count, facts, field, fromLocal, h, link, plural, progress, size, status, time, zoneOffset } from './ui.js';

const page = 50,
  followedMax = 300;
let search = null; // what the steps have found for the present address
let expanded = ''; // the id of the event that shows its details
addEventListener('hashchange', () => (search = null));

// "From" is an age (15m, 2h, 3d), a time in the page's zone (09:30, 2026-12-17, 2026-12-17 09:30) or an offset.
export function start(from = '') {
  const text = from.trim(),
    units = { s: 1e3, m: 6e4, h: 36e5, d: 864e5 };
  if (/^\d*$/.test(text)) return { from_offset: text };
  const [, age, unit] = /^(\d+)\s*([smhd])$/.exec(text) ?? [];
  if (age) return { from_ms: Math.max(0, Date.now() - age * units[unit]) };
  const [, hour, minute] = /^([01]?\d|2[0-3]):([0-5]\d)$/.exec(text) ?? [];
  if (hour) return { from_ms: fromLocal(new Date(Date.now() - zoneOffset(Date.now())).setUTCHours(hour, minute, 0, 0)) };
  const iso = text.length === 10 ? `${text}T00:00` : text.replace(' ', 'T'),
    hasOffset = /(Z|[+-]\d\d:?\d\d)$/.test(iso);
  const ms = /^\d{4}-\d\d-\d\d/.test(text) && Date.parse(hasOffset ? iso : `${iso}Z`);
  if (ms) return { from_ms: hasOffset ? ms : fromLocal(ms) };
  throw new Error('From: expected an age (2h), a time (09:30, 2026-12-17 09:30) or an offset.');
}

function end(to = '') {
  if (!to.trim()) return {};
  try {
    const { from_ms } = start(to);
    if (from_ms !== undefined) return { to_ms: from_ms };
  } catch {} // Its text is about the other field.
  throw new Error('Until: expected an age (2h) or a time (09:30, 2026-12-17 09:30).');
}

// A key may end with a space, but one that was pasted with its neighbours is far more common.
export const searchedKey = (typed) => typed?.trim();
export const keyHint = (typed) =>
  searchedKey(typed)
    ? ' A key begins with its site, as in ams/hall, and upper and lower case differ. The text filter finds any part of a key.'
    : '';
export const reasonOf = (m) => m.headers['__connect.errors.exception.message'];

async function searchOn(s, api) {
  const step = await api('messages', { ...s.filter, cursor: s.next, limit: page - s.messages.length });
  Object.assign(s, {
    messages: [...s.messages, ...step.messages],
    scanned: s.scanned + step.scanned,
    remaining: step.remaining,
    next: step.next,
  });
  s.missing = withMissing(s.missing, step);
  s.running &&= step.next !== '' && s.messages.length < page;
}

async function followOn(s, api) {
  const step = await api('messages', { ...s.filter, after: s.end, limit: s.end ? 200 : page });
  if (s.end) s.skipped += step.remaining;
  Object.assign(s, { messages: [...step.messages, ...s.messages].slice(0, followedMax), end: step.end });
}

export async function load({ name, query }, api) {
  const id = JSON.stringify([name, query]),
    { key, text, partition, cursor, follow, from, to } = query;
  if (search?.id !== id) {
    search = {
      id,
      filter: {
        key: searchedKey(key),
        text,
        partition,
        by: 'timestamp',
        ...(!follow && { ...start(from), ...end(to) }),
        ...(!follow && fixedPeriod(query)),
      },
      began: Date.now(),
      next: cursor,
      messages: [],
      scanned: 0,
      skipped: 0,
      running: !follow,
    };
  }
  const found = search;
  if (follow) await followOn(found, api);
  else if (found.running) await searchOn(found, api);
  return { found, again_ms: follow ? 1000 : found.running ? 0 : undefined };
}

// Indents JSON without parsing its numbers, which would round them.
function pretty(value) {
  try {
    JSON.parse(value);
  } catch {
    return value;
  }
  let depth = 0;
  const line = () => `\n${'  '.repeat(Math.min(depth, 20))}`;
  return value.replace(/"(?:\\.|[^"\\])*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') {
      depth++;
      return token + line();
    }
    if (token === '}' || token === ']') {
      depth--;
      return line() + token;
    }
    return token === ',' ? token + line() : token === ':' ? ': ' : token.trim();
  });
}

// Shows \u00eb as ë. Escapes that JSON needs stay, and so do those of invisible characters.
const readable = (value) =>
  !/^[{["]/.test(value)
    ? value
    : value.replace(/\\ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|\\u[\da-f]{4}|\\./gi, (sequence) => {
        const character =
          sequence.length > 2 && !sequence.includes('U') ? JSON.parse(`"${sequence}"`) : sequence === '\\/' ? '/' : sequence;
        return /[\p{C}\p{Zl}\p{Zp}"\\]/u.test(character) ? sequence : character;
      });

const content = (m, part, absent) => (m[`${part}_base64`] ? `(base64) ${m[`${part}_base64`]}` : (m[part] ?? absent));
const header = ([name, text]) => [
  name,
  /^edgelog\.(time|taken)$/.test(name) && /^\d+$/.test(text) ? time.full(Number(text)) : text,
];

function event(topic, m, redraw) {
  const { id } = m,
    place = `${m.partition}:${m.offset}`,
    open = expanded === id,
    value = readable(content(m, 'value', '(tombstone)'));
  const reason = reasonOf(m);
  const onclick = () => {
    expanded = open ? '' : id;
    redraw();
  };
  const row = h(
    'tr',
    { 'data-key': id, class: open && 'open' },
    h(
      'td',
      { class: 'when' },
      h('button', { type: 'button', 'aria-expanded': String(open), onclick }, time.millisecond(m.time_ms)),
    ),
    h('td', { class: 'key' }, content(m, 'key', '')),
    h('td', { class: 'value' }, reason && h('div', {}, status('warning', reason)), value.slice(0, 400)),
    h('td', { class: 'position num' }, place),
  );
  const more = () =>
    h(
      'tr',
      { 'data-key': `${id} details`, class: 'details' },
      h(
        'td',
        { colspan: '4' },
        h('pre', { tabindex: '0' }, pretty(value)),
        facts([
          m.key && ['Chart', link('topics', topic, m.key, { tab: 'chart', key: m.key })],
          document.body.dataset.role !== 'viewer' && ['Offset', place],
          ['Time', time.full(m.time_ms)],
          m.event_ms !== m.time_ms && ['Happened', time.full(m.event_ms)],
          m.time_uncertain && ['Clock', 'Uncertain'],
          ['Size', size(m.bytes)],
          m.truncated && ['Truncated', 'Showing the first 16 KiB'],
          ...Object.entries(m.headers).map(header),
        ]),
      ),
    );
  return [row, open && more()];
}

export const eventTable = (topic, messages, empty, redraw) =>
  h(
    'div',
    { class: 'scroll', role: 'region', 'aria-label': 'Events', tabindex: '0' },
    h(
      'table',
      { class: 'events' },
      h('caption', { class: 'hidden' }, 'Events'),
      h(
        'thead',
        {},
        h(
          'tr',
          {},
          ['Time', 'Key', 'Value', 'Partition:offset'].map((name, i) => h('th', { scope: 'col', class: i === 3 && 'num' }, name)),
        ),
      ),
      h(
        'tbody',
        {},
        messages.length
          ? messages.map((m) => event(topic, m, redraw))
          : h('tr', {}, h('td', { class: 'none', colspan: '4' }, empty)),
      ),
    ),
  );

function summary(found, { route: { query }, set, reload }) {
  const button = (name, onclick) => h('button', { type: 'button', class: 'quiet', onclick }, name);
  const events = plural(found.messages.length, 'event');
  if (query.follow)
    return `Following; the table keeps ${followedMax} events.${found.skipped ? ` ${document.body.dataset.role === 'viewer' ? 'Some' : count(found.skipped)} came too fast to show.` : ''}`;
  if (found.running)
    return [
      button('Stop', () => {
        found.running = false;
        reload();
      }),
      progress(found),
      `, ${events} found`,
    ];
  return [
    button('Refresh', () => {
      search = null;
      reload();
    }),
    found.next && button(query.from ? 'Newer' : 'Older', () => set({ cursor: found.next }, { push: true })),
    h(
      'span',
      { role: 'status' },
      found.scanned && (query.key || query.text) ? `${events} found, ${count(found.scanned)} scanned` : events,
      query.from ? ', oldest first' : ', newest first',
      ' in the log',
    ),
  ];
}

export function render({ name, found, failure }, context) {
  const {
    route: { query },
    set,
    redraw,
  } = context;
  const filter = (id, title, hint, also = {}) =>
    field(id, title, query[id], hint, (value) => set({ [id]: value, cursor: '', ...also }));
  const toggle = () => set({ follow: query.follow ? '' : '1', from: '', to: '', cursor: '' });
  return h(
    'div',
    {},
    h(
      'div',
      { class: 'tools' },
      filter('key', 'Site or device', 'site/device or site/room*'),
      filter('text', 'Text', 'Search'),
      filter('partition', 'Partition', 'All'),
      filter('from', 'From time or offset', '2h, 09:30', { follow: '' }),
      filter('to', 'Until', 'Now', { follow: '' }),
      h('button', { type: 'button', class: 'follow', 'aria-pressed': String(!!query.follow), onclick: toggle }, 'Follow'),
    ),
    h('div', {}, found && periodText(found.filter, found.began)),
    h(
      'p',
      { class: 'pages' },
      found && [
        h('span', { class: 'steps' }, summary(found, context)),
        downloadWithTimes(name, fetchSheet(name, found.filter), redraw),
      ],
    ),
    missingNotes(found?.missing),
    eventTable(
      name,
      found?.messages ?? [],
      failure ?? (found.running || query.follow ? 'Nothing yet.' : none(`No matching events.${keyHint(query.key)}`)),
      redraw,
    ),
  );
}
