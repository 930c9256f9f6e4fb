// The period of a table or a logbook. Days are those of the page's time zone, and both chosen days are included.
import { fromLocal, h, menu, status, time, zoneOffset } from './ui.js';

const dayMs = 864e5,
  minuteMs = 60_000;
const periods = [
  ['today', 'Today'],
  ['last_night', 'Last night'],
  ['yesterday', 'Yesterday'],
  ['1', 'Last 24 hours'],
  ['7', 'Last 7 days'],
  ['30', 'Last 30 days'],
  ['all', 'All'],
  ['night', 'Choose a night'],
  ['dates', 'Choose days'],
];
export const usualNight = { dusk: '22:00', dawn: '06:00' };

function moment(day, later, clock = '00:00') {
  const local = Date.parse(`${day}T${clock}Z`) + later * dayMs;
  return Number.isNaN(local) ? '' : Math.max(0, fromLocal(local));
}

const dayOf = (ms, later = 0) => new Date(ms - zoneOffset(ms) + later * dayMs).toISOString().slice(0, 10);

// A night belongs to the day on which it begins.
const nights = (first, last, { dusk, dawn }) => ({
  from_ms: moment(first, 0, dusk),
  to_ms: moment(last, dawn <= dusk ? 1 : 0, dawn),
});
// Last night is the last one that has ended, or the present one after midnight.
function lastDusk(hours) {
  const now = Date.now(),
    { from_ms, to_ms } = nights(dayOf(now), dayOf(now), hours);
  return dayOf(now, to_ms <= now || (hours.dusk < '12:00' && hours.dusk < hours.dawn && from_ms <= now) ? 0 : -1);
}
export const lastNight = (hours = usualNight) => nights(lastDusk(hours), lastDusk(hours), hours);

// Whether a time has a part in any night.
export function touchesNight({ from_ms, to_ms }, hours) {
  const nightOf = (later) => nights(dayOf(from_ms, later), dayOf(from_ms, later), hours);
  return [-1, 0, 1].map(nightOf).some((night) => night.from_ms < to_ms && from_ms < night.to_ms);
}

// The two instants that a link carries. They count before any word beside them.
export const fixedPeriod = ({ from_ms, to_ms }) =>
  /^\d{1,15}$/.test(from_ms) && /^\d{1,15}$/.test(to_ms) ? { from_ms: Number(from_ms), to_ms: Number(to_ms) } : undefined;

// What a word such as "yesterday" means now. Nothing for any other kind of period.
export function namedPeriod({ from_ms: _, to_ms: __, ...query }) {
  if (query.from === 'night') return lastNight();
  const isNamed = ['today', 'last_night', 'yesterday'].includes(query.period) || (query.period === 'night' && !query.night);
  return isNamed ? { to_ms: moment(dayOf(Date.now()), 1), ...periodOf(query) } : undefined;
}

// It changes when the clock gives the address another meaning, so that an open page reads the new period.
export const periodId = (query) => JSON.stringify([query, fixedPeriod(query) ?? namedPeriod(query)]);

// For the question about nights, days stand for their nights, so that none is cut off at midnight.
export function periodOf(query) {
  if (fixedPeriod(query)) return fixedPeriod(query);
  const { period = '7', since, until, night, show, ...hours } = { ...usualNight, ...query };
  const now = Date.now(),
    days = (first, last) =>
      show === 'night' ? nights(first, last, hours) : { from_ms: moment(first, 0), to_ms: moment(last, 1) };
  if (period === 'dates') return since > until ? days(until, since) : days(since, until);
  if (period === 'night' && night) return nights(night, night, hours);
  if (['night', 'last_night'].includes(period) || (period === 'today' && show === 'night')) return lastNight(hours);
  if (period === 'today') return { from_ms: moment(dayOf(now), 0) };
  if (period === 'yesterday') return days(dayOf(now, -1), dayOf(now, -1));
  return { from_ms: Number(period) > 0 ? Math.max(0, Math.round(now - (now % minuteMs) - period * dayMs)) : '' };
}

// The instants of what a page shows, as a link that will show the same.
// A page that goes by days gives them as `members` of that link.
export function periodText({ from_ms, to_ms }, now = Date.now(), members = { from_ms: from_ms || 0, to_ms: to_ms || now }) {
  if (!from_ms && !to_ms) return '';
  const [path, query] = location.hash.split('?'),
    fixed = new URLSearchParams({ ...Object.fromEntries(new URLSearchParams(query)), ...members });
  const text = `${from_ms ? time.date(from_ms) : 'Everything'} to ${time.date(to_ms || now)}`;
  return h('p', { class: 'instants' }, h('a', { href: `${path}?${fixed}`, title: 'A link to this period' }, text));
}

// A link's word no longer names its instants once the clock has moved on.
export function periodMenu(id, options, chosen, query, change) {
  const [fixed, named] = [fixedPeriod(query), namedPeriod(query)],
    isFixed = fixed && (fixed.from_ms !== named?.from_ms || fixed.to_ms !== named?.to_ms);
  return menu(id, 'Period', isFixed ? [['', 'As in the link'], ...options] : options, isFixed ? '' : chosen, change(id));
}

// `change(id)` returns the function that puts a new value into the address.
export const picker = (type, id, name, value, change) =>
  h(
    'label',
    {},
    h('span', {}, name),
    h('input', { type, name: id, value: value ?? '', onchange: (event) => change(id)(event.target.value) }),
  );

const dayPickers = (query, change) => [
  picker('date', 'since', 'First day', query.since, change),
  picker('date', 'until', 'Last day', query.until, change),
  query.since > query.until &&
    h('span', { role: 'alert' }, status('warning', 'The last day is before the first, so this shows the days between them.')),
];

// A chart's period is `from` in the address: one of `ages`, or `dates`.
export const chartTools = (ages, from, query, change) => [
  periodMenu(
    'from',
    [...ages, ...(from === 'dates' || ages.some(([id]) => id === from) ? [] : [[from, from]]), ['dates', 'Choose days']],
    from,
    query,
    change,
  ),
  from === 'dates' && dayPickers(query, change),
];

// Until the first day is chosen, it is one day.
export const chosenDays = ({ since, until }) =>
  periodOf({ period: since || until ? 'dates' : 'today', since: since ?? until, until });

export function periodTools(query, change) {
  const hours = { ...usualNight, ...query },
    ofNights = query.show === 'night';
  return [
    periodMenu(
      'period',
      periods.filter(([id]) => !ofNights || id !== 'today'),
      ofNights && query.period === 'today' ? 'last_night' : (query.period ?? '7'),
      query,
      change,
    ),
    query.period === 'dates' && dayPickers(query, change),
    query.period === 'night' && picker('date', 'night', 'The night that begins on', query.night ?? lastDusk(hours), change),
    (ofNights || ['night', 'last_night'].includes(query.period)) && [
      picker('time', 'dusk', 'Night begins', hours.dusk, change),
      picker('time', 'dawn', 'Night ends', hours.dawn, change),
    ],
  ];
}

// The members of an address that choose a period. A change of one ends a link's instants.
export const periodChoices = ['period', 'from', 'to', 'since', 'until', 'night', 'dusk', 'dawn'];

// What the link to another tab must carry, whose periods have other names. "The last 7 days" has no fixed instants.
export const instantsOf = (query) =>
  fixedPeriod(query) ??
  namedPeriod(query) ??
  ([query.period, query.from].includes('dates') && query.since && query.until ? chosenDays(query) : {});

// What a link must carry to show the same time.
export const periodParts = (query) =>
  Object.entries({ ...query, ...(fixedPeriod(query) ?? namedPeriod(query)) }).filter(([name]) =>
    [...periodChoices, 'tz', 'from_ms', 'to_ms'].includes(name),
  );
