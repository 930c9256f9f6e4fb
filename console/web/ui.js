// Building blocks for all views: elements, formats, tables and filters.

const SVG = 'http://www.w3.org/2000/svg';
const svgTags = new Set(['svg', 'path', 'line', 'text']);
const handlers = ['onclick', 'onchange', 'oninput', 'onsubmit', 'onpointermove', 'onpointerleave', 'onkeydown'];

// h('td', {class: 'num'}, 'text', element) creates an element. It skips null, undefined, false and ''.
// Devices write topics, keys and values, so text is only ever added as text nodes, never as HTML.
/** @type {(tag: string, props?: Record<string, unknown>, ...children: unknown[]) => HTMLElement} */
export function h(tag, props = {}, ...children) {
  const element = svgTags.has(tag) ? document.createElementNS(SVG, tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(props)) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith('on') || name === 'value') element[name] = value;
    else element.setAttribute(name, value === true ? '' : value);
  }
  for (const child of children.flat(Infinity)) {
    if (child === null || child === undefined || child === false || child === '') continue;
    element.append(child instanceof Node ? child : String(child));
  }
  return element;
}

// Updates `was` to match `now` in place, so that a refresh keeps focus, selection and scroll positions.
export function morph(was, now) {
  const same = was.nodeName === now.nodeName && was.id === now.id && was.dataset?.key === now.dataset?.key;
  if (!same) return was.replaceWith(now);
  if (was.nodeType === Node.TEXT_NODE) {
    if (was.data !== now.data) was.data = now.data;
    return;
  }
  if (was.nodeName === 'DETAILS') now.open = was.open;
  for (const { name } of [...was.attributes]) if (!now.hasAttribute(name)) was.removeAttribute(name);
  for (const { name, value } of now.attributes) if (was.getAttribute(name) !== value) was.setAttribute(name, value);
  for (const name of handlers) if (was[name] !== now[name]) was[name] = now[name];
  const { value } = now;
  const old = [...was.childNodes],
    fresh = [...now.childNodes];
  if (was.nodeName === 'TBODY') return morphRows(was, old, fresh);
  for (const [i, child] of fresh.entries()) {
    if (i < old.length) morph(old[i], child);
    else was.append(child);
  }
  for (const child of old.slice(fresh.length)) child.remove();
  if (was.matches('input, select') && was !== document.activeElement && was.value !== value) was.value = value;
}

// Rows are matched by their key, so that the focus stays on a row that moves.
function morphRows(body, old, fresh) {
  const byKey = new Map(old.map((row) => [row.dataset.key, row])),
    focused = document.activeElement;
  fresh.forEach((row, i) => {
    const kept = byKey.get(row.dataset.key);
    byKey.delete(row.dataset.key);
    if (kept) morph(kept, row);
    if (body.children[i] !== (kept ?? row)) body.insertBefore(kept ?? row, body.children[i] ?? null);
  });
  while (body.children.length > fresh.length) body.lastChild.remove();
  if (document.activeElement !== focused) focused.focus({ preventScroll: true });
}

// A message at the bottom of the page, for a few seconds.
let announcement = 0;
export function announce(text) {
  const done = document.getElementById('done');
  done.textContent = text;
  clearTimeout(announcement);
  announcement = setTimeout(() => (done.textContent = ''), 8000);
}

// Shows that the page waits for an answer that the user has asked for.
export function showLoading(loading) {
  document.getElementById('loading').textContent = loading ? 'Loading…' : '';
  document.getElementById('main').ariaBusy = loading ? 'true' : null;
}

// ---- formats ----

// Numbers and dates follow the browser's locale. What is typed, downloaded or sent to the API does not.
const whole = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });
const tenth = new Intl.NumberFormat(undefined, { minimumFractionDigits: 1, maximumFractionDigits: 1, signDisplay: 'negative' });
const exact = new Intl.NumberFormat(undefined, { maximumFractionDigits: 20, useGrouping: 'min2' });
const compact = new Intl.NumberFormat(undefined, { notation: 'compact', maximumSignificantDigits: 6 });
const unknown = '–'; // the API's null
export const count = (n) => (n === null ? unknown : whole.format(n)); // 1,500,000
export const tenths = (n) => tenth.format(n); // 21.0
export const number = (n) => (n === null || n === undefined ? unknown : exact.format(n)); // 21.375
export const short = (n) => compact.format(n); // 1.5M
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;
export const rate = (n) => (n === null ? unknown : `${n > 0 && n < 10 ? tenths(n) : count(n)}/s`);
export const label = (id) => id.charAt(0).toUpperCase() + id.slice(1).replaceAll('_', ' ');
// A name as one word of a shell command: others choose the names of groups and devices.
export const word = (name) => (/^[\w./-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`);

// A number from JSON with all its digits, also those that JavaScript would round away.
export function written(text, useGrouping = 'min2') {
  const [, digits, fraction = '', exponent] = /^(-?\d+(?:\.(\d{1,20}))?)((?:e[+-]?\d+)?)$/i.exec(text) ?? [];
  if (!digits) return text;
  const options = { minimumFractionDigits: fraction.length, maximumFractionDigits: fraction.length, useGrouping };
  return `${new Intl.NumberFormat(undefined, options).format(digits)}${exponent}`;
}

export function size(bytes) {
  if (bytes === null) return unknown;
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let i = 0;
  while (bytes >= 1024 && i < units.length - 1) {
    bytes /= 1024;
    i++;
  }
  return `${i === 0 || bytes >= 100 ? count(bytes) : tenths(bytes)} ${units[i]}`;
}

export function duration(ms) {
  if (ms === null) return unknown;
  const seconds = Math.max(0, ms / 1000),
    minutes = Math.floor(seconds / 60),
    hours = Math.floor(minutes / 60);
  if (seconds === 0) return '0 s';
  if (seconds < 0.1) return `< ${tenths(0.1)} s`;
  if (seconds < 10) return `${tenths(seconds)} s`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (minutes < 60) return `${minutes} min`;
  if (hours < 10 && minutes % 60) return `${hours} h ${minutes % 60} min`;
  return hours < 72 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}

// A page about one site shows its times in that site's zone. Others use that of their link, or the browser's.
let timeZone, linkedZone;
export function useLinkedZone(name) {
  linkedZone = name;
}

export function useZone(own) {
  const name = own || linkedZone;
  if (name === timeZone) return;
  try {
    timeZone = name ? new Intl.DateTimeFormat('en-GB', { timeZone: name }) && name : undefined;
  } catch {
    timeZone = undefined; // The browser is older than the zone.
  }
}

export function inZone(name, format) {
  const before = timeZone;
  useZone(name);
  const text = format();
  timeZone = before;
  return text;
}

export const zoneName = () => timeZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone;

// Date pickers and the bars of months know only the Gregorian calendar.
const formatter = (options, locale) => {
  const formats = new Map();
  return (ms) => {
    if (!formats.has(timeZone))
      formats.set(timeZone, new Intl.DateTimeFormat(locale, { ...options, calendar: 'gregory', timeZone }));
    return ms === null || Number.isNaN(new Date(ms).valueOf()) ? unknown : formats.get(timeZone).format(ms);
  };
};

// How far UTC is ahead of the page's zone, in milliseconds.
const withOffset = formatter({ timeZoneName: 'longOffset' }, 'en-GB');
export function zoneOffset(ms) {
  const [, sign, hours = 0, minutes = 0] = /GMT([+−-])(\d\d):(\d\d)/.exec(withOffset(ms)) ?? [];
  return (sign === '+' ? -60_000 : 60_000) * (60 * hours + Number(minutes));
}

// The moment at which the page's zone has this date and time, which are given as if they were UTC.
export const fromLocal = (ms) => ms + zoneOffset(ms + zoneOffset(ms));

const yearOf = formatter({ year: 'numeric' });
// With the year, unless it is this one.
const dated = (options) => {
  const day = { ...options, day: 'numeric', month: 'short' },
    recent = formatter(day),
    other = formatter({ ...day, year: 'numeric' });
  return (ms) => (yearOf(ms) === yearOf(Date.now()) ? recent : other)(ms);
};
const minute = { hour: '2-digit', minute: '2-digit' },
  second = { ...minute, second: '2-digit' };
const withZone = formatter({ year: 'numeric', timeZoneName: 'short' }, 'en-GB');
export const time = {
  zone: (ms) => withZone(ms).split(', ').at(-1),
  minute: formatter(minute),
  second: formatter(second),
  millisecond: dated({ ...second, fractionalSecondDigits: 3 }),
  full: formatter({
    ...second,
    fractionalSecondDigits: 3,
    day: 'numeric',
    month: 'short',
    year: 'numeric',
    timeZoneName: 'short',
  }),
  year: yearOf,
  month: formatter({ month: 'short' }),
  day: dated({}),
  weekday: dated({ weekday: 'long' }),
  date: dated(minute),
  moment: dated(second),
};

// What a reader should know about the time of an event, if anything.
export function timeNote({ event_ms, time_ms, arrival_ms = time_ms, time_uncertain }) {
  if (time_uncertain) return 'The time is uncertain';
  return arrival_ms - event_ms > 600_000 ? `Reported ${duration(arrival_ms - event_ms)} later` : '';
}

export const ago = (ms, now) => (ms ? h('span', { title: time.full(ms) }, `${duration(now - ms)} ago`) : unknown);

// ---- elements ----

// level: 'ok', 'warning' or 'critical'. Problems have an icon and a colour; normal states are plain text.
export function status(level, text) {
  if (level === 'ok') return h('span', { class: 'muted' }, text);
  const icon = h('path', { d: level === 'critical' ? 'M5 0.5 9.5 5 5 9.5 0.5 5Z' : 'M5 1 9.6 9H0.4Z' });
  return h(
    'span',
    { class: `status ${level}` },
    h('svg', { viewBox: '0 0 10 10', 'aria-hidden': 'true' }, icon),
    h('span', {}, text),
  );
}

// link('topics', 'climate') opens that topic.
/** @type {(view: string, name: string, text?: unknown, query?: Record<string, string> | string[][] | null) => HTMLAnchorElement} */
export const link = (view, name, text = name, query = null) =>
  h('a', { href: `#/${view}/${encodeURIComponent(name)}${query ? `?${new URLSearchParams(query)}` : ''}` }, text);
export const links = (view, names) => names.map((name, i) => [i > 0 && ', ', link(view, name)]);

// A row of facts: [['Retention', '90 days'], ...]. It skips false entries.
export const facts = (pairs) =>
  h(
    'dl',
    { class: 'facts' },
    pairs.filter(Boolean).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))),
  );

// The console changes little. It shows the commands that change the rest.
export const commands = (...lines) =>
  h(
    'section',
    { class: 'commands' },
    h('h2', {}, 'Command line'),
    lines.map((line) => h('code', {}, line)),
  );

export const section = (title, ...content) => h('section', {}, h('h2', {}, title), content);

// The top of a page about one row of a list.
export const heading = (view, list, name) => [h('p', { class: 'up' }, h('a', { href: `#/${view}` }, list)), h('h1', {}, name)];

export const field = (id, name, value, placeholder, oninput) =>
  h(
    'label',
    { class: id },
    h('span', {}, name),
    h('input', {
      type: 'search',
      name: id,
      value: value ?? '',
      placeholder,
      autocomplete: 'off',
      oninput: (event) => oninput(event.target.value),
    }),
  );

// options: [[value, name], ...]
export const menu = (id, name, options, selected, onchange) =>
  h(
    'label',
    { class: id },
    h('span', {}, name),
    h(
      'select',
      { name: id, onchange: (event) => onchange(event.target.value) },
      options.map(([value, text]) => h('option', { value, selected: value === selected }, text)),
    ),
  );

// A search field with suggestions: [[value, text], ...].
export function suggesting(labelled, values) {
  const input = labelled.querySelector('input');
  input.setAttribute('list', `${input.name}-values`);
  labelled.append(
    h(
      'datalist',
      { id: `${input.name}-values` },
      values.map(([value, text]) => h('option', { value }, text)),
    ),
  );
  return labelled;
}

// A viewer is not told how much was scanned.
export const progress = ({ scanned, remaining }) =>
  !scanned
    ? 'Searching'
    : [
        h('progress', { max: scanned + remaining, value: scanned, 'aria-label': 'Scanned' }),
        `${count(scanned)} of ${count(scanned + remaining)} scanned`,
      ];

// Buttons of which one is selected: [[id, name, number of matches], ...].
export const choices = (label, options, selected, onselect) =>
  h(
    'div',
    { class: 'choices', role: 'group', 'aria-label': label },
    options.map(([id, name, matches]) =>
      h(
        'button',
        { type: 'button', 'aria-pressed': String(id === selected), onclick: () => onselect(id) },
        name,
        matches !== undefined && h('span', { class: 'matches' }, count(matches)),
      ),
    ),
  );

// ---- tables ----

// The sort order after the first click: numbers start with the largest.
export const firstOrder = (column) => ((column.num && !column.ascending) || column.descending ? `-${column.id}` : column.id);

// columns: {id, name, cell: (row) => content, num, sort, ascending, descending, narrow}
// `narrow` is the cell's place on a small screen: 'main' and 'side' form the first line, 'wide' takes a line,
// 'hide' is left out, all others form a grid. CSS grids remove table roles, so the roles are explicit.
/**
 * @param {{caption: string, columns: object[], rows: object[], key: (row: any) => unknown, sort?: string,
 *   onsort?: (sort: string) => void, empty?: unknown}} options
 */
export function table({ caption, columns, rows, key, sort, onsort, empty = 'No data.' }) {
  const header = (c) => {
    const sorted = c.sort && sort?.replace('-', '') === c.id,
      descending = sort?.startsWith('-');
    const next = sorted ? (descending ? c.id : `-${c.id}`) : firstOrder(c);
    return h(
      'th',
      {
        scope: 'col',
        role: 'columnheader',
        class: c.num && 'num',
        'aria-sort': sorted && (descending ? 'descending' : 'ascending'),
      },
      c.sort && onsort ? h('button', { type: 'button', onclick: () => onsort(next) }, c.name) : c.name,
    );
  };
  const cell = (c, row) =>
    h('td', { role: 'cell', class: `${c.num ? 'num ' : ''}${c.narrow ?? 'sub'}`, 'data-name': c.name }, c.cell(row));
  const body = rows.map((row) =>
    h(
      'tr',
      { role: 'row', 'data-key': key(row) },
      columns.map((c) => cell(c, row)),
    ),
  );
  const none = h('tr', { role: 'row' }, h('td', { role: 'cell', class: 'none', colspan: columns.length }, empty));
  return h(
    'div',
    { class: 'scroll', role: 'region', 'aria-label': caption, tabindex: '0' },
    h(
      'table',
      { role: 'table' },
      h('caption', { class: 'hidden' }, caption),
      h('thead', { role: 'rowgroup' }, h('tr', { role: 'row' }, columns.map(header))),
      h('tbody', { role: 'rowgroup' }, rows.length ? body : none),
    ),
  );
}
