// Events as a table with a column for each field, such as who came through which door, for a period, with a download.
import { downloadWithTimes } from './download.js';
import { fetchSheet } from './event_sheet.js';
import { missingNotes, withMissing } from './missing.js';
import { keyHint, reasonOf, searchedKey } from './events.js';
import { deviceName } from './names.js';
import { periodId, periodOf, periodText, periodTools } from './period.js';
import { none } from './sources.js';
import { field, h, link, menu, plural, progress, status, table, time, timeNote } from './ui.js';
import { fieldOf, fieldsOf, shown } from './values.js';

const page = 100,
  columnsMax = 16;
const leading = ['event', 'result', 'person_name', 'person', 'direction', 'method', 'card', 'reader', 'open'];
const alarming = new Set(['denied', 'forced', 'held_open']);
let search = null; // what the steps have found for the present address
addEventListener('hashchange', () => (search = null));

// The log has events in the order of their arrival, so a page needs a search of its whole period. Once the page is full,
// the search asks only for what is newer than its last row, and that soon ends it.
async function searchOn(s, api) {
  const wanted = s.skip + page + 1, // One more row shows that there is an older page.
    from_ms = s.found.length < wanted ? s.filter.from_ms : s.found.at(-1).event_ms + 1,
    to_ms = s.before ? s.before + 1 : s.filter.to_ms;
  const step = await api('messages', { ...s.filter, from_ms, to_ms, order: 'newest', names: 1, cursor: s.next, limit: 200 });
  const read = step.messages.map((m) => ({ ...m, fields: fieldsOf(m.value) }));
  s.found = [...s.found, ...read].sort((a, b) => b.event_ms - a.event_ms).slice(0, wanted);
  Object.assign(s, { scanned: s.scanned + step.scanned, remaining: step.remaining, next: step.next });
  s.messages = s.found.slice(s.skip, s.skip + page);
  s.missing = withMissing(s.missing, step);
  s.running &&= step.next !== '' && !(s.found.length === wanted && s.found.at(-1).event_ms + 1 >= (to_ms || Infinity));
  s.whole = !s.running && !s.stopped;
}

// The next page begins at the moment of this one's last row, behind the rows of that moment which have been shown.
function olderPage({ found, messages, skip }) {
  const before = messages.at(-1).event_ms;
  return { before, skip: found.slice(0, skip + page).filter((m) => m.event_ms === before).length };
}

// With `device`, only the events of that one's keys.
export async function load({ name, query }, api, device) {
  const id = JSON.stringify([name, periodId(query)]);
  if (search?.id !== id) {
    const filter = {
      key: device ?? searchedKey(query.key),
      one_device: device && 1,
      text: query.text,
      by: 'event_time',
      ...periodOf(query),
    };
    const place = { before: Number(query.before) || 0, skip: Number(query.skip) || 0 };
    search = { id, device, filter, ...place, found: [], messages: [], scanned: 0, running: true, began: Date.now() };
  }
  const s = search;
  if (s.running) await searchOn(s, api);
  return { entries: s, again_ms: s.running ? 0 : undefined };
}

function fieldColumn(name, messages) {
  const cell = ({ fields }) => {
    if (!fields?.has(name)) return null;
    const { value, text } = fields.get(name),
      words = shown(name, value, text).slice(0, 200);
    if (name === 'extra') return h('details', {}, h('summary', {}, 'Raw fields'), h('code', {}, text));
    return ['event', 'result'].includes(name) && alarming.has(value) ? status('warning', words) : words;
  };
  const all = (type) => messages.every((m) => !m.fields?.has(name) || typeof m.fields.get(name).value === type);
  return {
    name: fieldOf(name).title || '""',
    num: all('number'),
    narrow: messages.some((m) => m.fields?.get(name)?.text.length > 32) ? 'wide' : undefined,
    cell,
  };
}

const deviceCell = (key) => [
  link('devices', key, deviceName(key) || key),
  deviceName(key) && h('span', { class: 'muted' }, ` ${key}`),
];

function columnsOf({ messages, device }) {
  const rank = (name) => (leading.includes(name) ? leading.indexOf(name) : name === 'extra' ? 99 : 50);
  const names = [...new Set(messages.flatMap((m) => [...(m.fields?.keys() ?? [])]))].sort((a, b) => rank(a) - rank(b));
  return {
    hidden: names.length - columnsMax,
    columns: [
      {
        name: 'Time',
        narrow: 'main',
        cell: (m) => [
          h('span', { title: time.full(m.event_ms) }, time.moment(m.event_ms)),
          timeNote(m) && h('span', { class: 'muted' }, ` ${timeNote(m)}`),
        ],
      },
      device && messages.some((m) => m.key !== device) && { name: 'Part', cell: (m) => m.key?.slice(device.length + 1) },
      !device && { name: 'Device', narrow: 'wide', cell: (m) => (m.key?.includes('/') ? deviceCell(m.key) : m.key) },
      messages.some(reasonOf) && { name: 'Rejected because', narrow: 'wide', cell: reasonOf },
      ...names.slice(0, columnsMax).map((name) => fieldColumn(name, messages)),
      messages.some((m) => !m.fields) && {
        name: 'Value',
        narrow: 'wide',
        cell: (m) => !m.fields && (m.value ?? m.value_base64 ?? '(tombstone)').slice(0, 200),
      },
    ].filter(Boolean),
  };
}

const button = (name, onclick) => h('button', { type: 'button', class: 'quiet', onclick }, name);

const turns = (s, { set }) => [
  s.before > 0 && button('Newest', () => set({ before: '', skip: '' }, { push: true })),
  s.whole && s.found.length > s.skip + page && button('Older', () => set(olderPage(s), { push: true })),
];

function summary(s, hidden, context) {
  if (s.running)
    return [
      button('Stop', () => {
        Object.assign(s, { running: false, stopped: true });
        context.reload();
      }),
      progress(s),
    ];
  return [
    button('Refresh', () => {
      search = null;
      context.reload();
    }),
    turns(s, context),
    h(
      'span',
      { role: 'status' },
      `${plural(s.messages.length, 'event')}, ${s.whole ? 'newest first' : 'found before you stopped'}`,
      hidden > 0 && `; the download has ${plural(hidden, 'more column')}`,
    ),
  ];
}

export function render({ name: topic, entries: s, failure, device_topics = [] }, context) {
  if (failure) return h('p', { class: 'pages' }, failure);
  const {
      route: { query },
      set,
      redraw,
    } = context,
    { columns, hidden } = columnsOf(s);
  const change = (id) => (value) => set({ [id]: value, before: '', skip: '' });
  return h(
    'div',
    {},
    h(
      'div',
      { class: 'tools' },
      !s.device && field('key', 'Site or device', query.key, 'site/device', change('key')),
      field('text', 'Person or text', query.text, 'Search', change('text')),
      periodTools(query, change),
      device_topics.length > 1 &&
        menu(
          'topic',
          'Topic',
          device_topics.map((one) => [one, one]),
          topic,
          change('topic'),
        ),
    ),
    periodText(s.filter, s.began),
    h(
      'p',
      { class: 'pages' },
      h('span', { class: 'steps' }, summary(s, hidden, context)),
      downloadWithTimes([topic, s.filter.key?.replace(/\/$/, '')].filter(Boolean).join('-'), fetchSheet(topic, s.filter), redraw),
    ),
    missingNotes(s.missing),
    table({
      caption: 'Events',
      columns,
      rows: s.messages,
      key: (m) => m.id,
      empty: !s.whole
        ? 'Nothing yet.'
        : none(
            `No matching events in ${s.missing?.length ? 'the rest of ' : ''}this period.${s.device ? '' : keyHint(query.key)}`,
          ),
    }),
    h('p', { class: 'pages' }, s.messages.length > 10 && turns(s, context)),
  );
}
