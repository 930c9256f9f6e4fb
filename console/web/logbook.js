// What happened at a door, or at all doors of a building, in sentences and by the time at which it happened.
import { get } from './api.js';
import { doorBar } from './door_bar.js';
import { downloadWithTimes } from './download.js';
import { withMissing } from './missing.js';
import { periodId, periodOf, periodParts, periodText, periodTools, touchesNight, usualNight } from './period.js';
import { none } from './sources.js';
import { choices, count, field, h, link, menu, plural, status, time, timeNote, zoneName } from './ui.js';

const page = 100,
  refreshMs = 5000,
  lossesRefreshMs = 60_000,
  usualDelayMs = 900_000;
// For each question: its button, and what an empty answer says.
const questions = {
  all: ['All', 'Nothing was reported'],
  entries: ['Entries', 'No reader reported anybody'],
  refused: ['Refused', 'No reader reported a refusal'],
  open: ['Stood open', 'No door reported that it stood open so long'],
  forced: ['Forced', 'No door reported that it was forced'],
  night: ['At night', 'Nothing was reported at these hours'],
};
const openTimes = [
  ['0', 'Any time'],
  ['30000', '30 seconds'],
  ['120000', '2 minutes'],
  ['600000', '10 minutes'],
  ['3600000', '1 hour'],
];
const defaults = { open_ms: '120000', ...usualNight };
const levels = new Map([
  ['forced', 'critical'],
  ['duress', 'critical'],
  ['tamper', 'critical'],
  ['held_open', 'warning'],
  ['still_open', 'warning'],
]);
export const questionOf = ({ show }) => (Object.hasOwn(questions, show ?? '') ? show : 'all');

let book = null; // what has been read for the present address
addEventListener('hashchange', () => (book = null));

function filterOf(query, key) {
  const { open_ms, dusk, dawn, text } = { ...defaults, ...query };
  const night = `${dusk}-${dawn}`;
  return { key, text, show: questionOf(query), open_ms, night, zone: zoneName(), ...periodOf(query) };
}

// A refresh leaves the last whole answer on the page until it has a new one. A costly logbook is refreshed less often.
async function readOn(b, api, filter) {
  if (!b.cursor) Object.assign(b, { began: Date.now(), wanted: filter });
  const wanted = { ...b.wanted, skip: b.skip, limit: page, cursor: b.cursor };
  const step = await api(`logbook/${encodeURIComponent(b.site)}`, wanted);
  if (!step.next || !b.answer || b.answer.next) Object.assign(b, { answer: step, filter: b.wanted, read_ms: b.began });
  const due = step.next ? 0 : Date.now() + Math.max(refreshMs, 100 * (Date.now() - b.began));
  Object.assign(b, { cursor: step.next, due, failure: '' });
}

// With `key`, it reads only that door.
export async function load(query, api, site, key) {
  const id = JSON.stringify([site, key, periodId(query), zoneName()]);
  if (book?.id !== id) book = { id, site, filter: filterOf(query, key), skip: Number(query.skip) || 0, due: 0 };
  const b = book;
  try {
    if (Date.now() >= b.due) await readOn(b, api, filterOf(query, key));
    return { book: b, again_ms: b.cursor ? 0 : undefined };
  } catch (error) {
    if (error.status === 401) throw error;
    b.failure = error.status === 429 && b.answer ? '' : error.message;
    return { book: b, again_ms: error.status === 429 ? 500 : undefined };
  }
}

const fetchSheet =
  ({ site, filter }) =>
  async (api, tell) => {
    for (let cursor = ''; ;) {
      const step = await api(`logbook-csv/${encodeURIComponent(site)}`, { ...filter, cursor });
      cursor = step.next;
      if (!cursor) return [step.csv];
      tell(`${plural(step.matching, 'line')} so far`);
    }
  };

// What the sentence has not said.
function remarks(row) {
  const who = [
    ['', row.person_name],
    ['Person ', !row.person_name && row.person],
    ['Card ', row.card],
  ]
    .filter(([, text]) => text)
    .slice(row.event === 'badge' ? 1 : 0)
    .map((parts) => parts.join(''));
  const closing = time.day(row.closed_ms) === time.day(row.event_ms) ? time.second : time.moment;
  const note = (row.time_uncertain || !['opened', 'closed'].includes(row.event)) && timeNote(row);
  return [...who, row.closed_ms && `Closed at ${closing(row.closed_ms)}`, note].filter(Boolean).join(' · ');
}

function line(row, withDoor, query) {
  const level = row.result === 'denied' ? 'warning' : levels.get(row.event);
  const routine = !['badge', 'stood_open', 'exit_button', 'doorbell'].includes(row.event);
  const question = Object.entries(query).filter(([name, value]) => name === 'show' && value === 'night');
  const door = [row.door, row.room].filter(Boolean).join(', ');
  return h(
    'li',
    {},
    h('time', { title: time.full(row.event_ms) }, time.second(row.event_ms)),
    h(
      'p',
      {},
      level ? status(level, row.sentence) : h('span', { class: routine && 'muted' }, row.sentence),
      remarks(row) && h('small', {}, remarks(row)),
    ),
    withDoor && link('devices', row.key, door, [['tab', 'logbook'], ...question, ...periodParts(query)]),
  );
}

function days(rows, withDoor, query) {
  const byDay = Map.groupBy(rows, (row) => time.weekday(row.event_ms));
  return [...byDay].map(([day, ofDay]) =>
    h(
      'div',
      {},
      h('h2', {}, day),
      h(
        'ol',
        {},
        ofDay.map((row) => line(row, withDoor, query)),
      ),
    ),
  );
}

// What a site missed by day is not missing from its nights.
function missedText(answer, { show, night }) {
  const [dusk, dawn] = night.split('-'),
    periods = answer.periods.filter((period) => show !== 'night' || touchesNight(period, { dusk, dawn }));
  const sentence = (state, text, shortestMs = 0) => {
    const found = periods.filter((period) => period.state === state && period.to_ms - period.from_ms > shortestMs);
    if (found.length === 0) return '';
    const from = Math.min(...found.map((period) => period.from_ms)),
      to = Math.max(...found.map((period) => period.to_ms));
    return `${text} between ${time.moment(from)} and ${time.moment(to)}, so entries may be missing here.`;
  };
  return [
    sentence('lost', 'This site lost events'),
    sentence('unheard', 'At times this site could not hear its devices'),
    sentence('pending', 'This site has yet to confirm its events', usualDelayMs),
  ];
}

// It asks once the lines are on the page, so that they do not wait for it.
function followLosses(b, redraw) {
  if (!b.answer || b.cursor || Date.now() < b.lossesDue || Number(b.filter.from_ms) >= b.answer.updated_ms) return;
  b.lossesDue = Infinity;
  const note = (missed, waitMs) => Object.assign(b, { missed, lossesDue: Date.now() + waitMs });
  const to_ms = b.filter.to_ms < b.answer.updated_ms ? b.filter.to_ms : ''; // Nothing is missing from the future.
  get(`losses/${encodeURIComponent(b.site)}`, { from_ms: b.filter.from_ms || 0, to_ms })
    .then(
      (answer) => note(missedText(answer, b.filter), lossesRefreshMs),
      (error) => note([`It is not known whether this site lost events: ${error.message}`], refreshMs),
    )
    .then(() => book === b && redraw());
}

// An empty logbook must not pass for a quiet building.
function caveats({ answer, filter, failure, missed = [] }) {
  const beyondRetention = answer?.kept_from_ms - 3_600_000 > Number(filter.from_ms);
  return [
    failure,
    ...missed,
    answer?.lacks_rights && 'This login may not read the events of every door, so entries are missing here.',
    ...(answer ? withMissing([], answer).map(({ text }) => text) : []),
    beyondRetention &&
      answer.missing?.kind !== 'expired' &&
      `Events that arrived before ${time.date(answer.kept_from_ms)} may have been deleted.`,
  ].filter(Boolean);
}

function emptyText({ answer, filter, failure }) {
  if (failure || answer.matching > 0 || answer.next || answer.lacks_rights || answer.missing) return '';
  if (answer.topics.length === 0) return 'This login sees no topic with door events.';
  return none(`${filter.text ? 'Nothing matches' : questions[filter.show][1]} in this period.`);
}

const button = (name, onclick) => h('button', { type: 'button', class: 'quiet', onclick }, name);

function turns({ skip, answer }, { set }) {
  const turn = (name, to) =>
    button(name, () => {
      set({ skip: Math.max(0, to) || '' }, { push: true });
      scrollTo(0, 0);
    });
  return [skip > 0 && turn('Newer', skip - page), skip + page < answer.matching && turn('Older', skip + page)];
}

function summary(b, { set, reload }) {
  const { matching, rows, next } = b.answer;
  if (next) return h('span', {}, `Searching; ${count(matching)} so far`);
  const part = matching > rows.length ? `${count(b.skip + 1)}–${count(b.skip + rows.length)} of ` : '';
  return [
    button('Refresh', () => {
      book = null;
      reload();
    }),
    turns(b, { set }),
    h('span', { role: 'status' }, part, plural(matching, 'line')),
  ];
}

function tools({ answer, filter }, { route, set }) {
  const query = { ...defaults, ...route.query },
    change = (id) => (value) => set({ [id]: value, skip: '' });
  const counts = answer && !answer.next && !answer.lacks_rights && !answer.missing ? answer.counts : {};
  return [
    choices(
      'Question',
      Object.entries(questions).map(([id, [name]]) => [id, name, counts[id]]),
      filter.show,
      change('show'),
    ),
    h(
      'div',
      { class: 'tools' },
      field('text', filter.key ? 'Person or card' : 'Person, card or door', query.text, 'Search', change('text')),
      periodTools(query, change),
      filter.show === 'open' && menu('open_ms', 'Open for at least', openTimes, query.open_ms, change('open_ms')),
    ),
  ];
}

export function render({ book: b }, context) {
  const { answer, filter } = b;
  followLosses(b, context.redraw);
  return h(
    'div',
    { class: 'logbook' },
    tools(b, context),
    periodText(filter, b.read_ms),
    h(
      'ul',
      { class: 'troubles' },
      caveats(b).map((text) => h('li', {}, text)),
    ),
    answer && [
      h(
        'p',
        { class: 'pages' },
        h('span', { class: 'steps' }, summary(b, context)),
        downloadWithTimes(`logbook-${filter.key ?? b.site}-${filter.show}`, fetchSheet(b), context.redraw),
      ),
      h(
        'div',
        {},
        h('div', { class: 'days' }, days(answer.rows, !filter.key, context.route.query)),
        h('p', { class: 'empty' }, emptyText(b)),
        h('p', { class: 'pages' }, !answer.next && turns(b, context)),
        answer.bar && !answer.next && doorBar(answer.bar),
      ),
    ],
  );
}
