// The period of a table or a logbook. Days are those of the page's time zone, and both chosen days are included.
import { fromLocal, h, menu, status, zoneOffset } from './ui.js';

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
const lastDusk = ({ dusk }) => dayOf(Date.now(), moment(dayOf(Date.now()), 0, dusk) <= Date.now() ? 0 : -1);

// The newest that has begun.
export const lastNight = (hours = usualNight) => nights(lastDusk(hours), lastDusk(hours), hours);

// Whether a time has a part in any night.
export function touchesNight({ from_ms, to_ms }, hours) {
  const nightOf = (later) => nights(dayOf(from_ms, later), dayOf(from_ms, later), hours);
  return [-1, 0, 1].map(nightOf).some((night) => night.from_ms < to_ms && from_ms < night.to_ms);
}

// For the question about nights, days stand for their nights, so that none is cut off at midnight.
export function periodOf(query) {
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
  menu(
    'from',
    'Period',
    [...ages, ...(from === 'dates' || ages.some(([id]) => id === from) ? [] : [[from, from]]), ['dates', 'Choose days']],
    from,
    change('from'),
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
    menu(
      'period',
      'Period',
      periods.filter(([id]) => !ofNights || id !== 'today'),
      ofNights && query.period === 'today' ? 'last_night' : (query.period ?? '7'),
      change('period'),
    ),
    query.period === 'dates' && dayPickers(query, change),
    query.period === 'night' && picker('date', 'night', 'The night that begins on', query.night ?? lastDusk(hours), change),
    (ofNights || ['night', 'last_night'].includes(query.period)) && [
      picker('time', 'dusk', 'Night begins', hours.dusk, change),
      picker('time', 'dawn', 'Night ends', hours.dawn, change),
    ],
  ];
}

// What a link must carry to show the same time.
export const periodParts = (query) =>
  Object.entries(query).filter(([name]) => ['period', 'since', 'until', 'night', 'dusk', 'dawn', 'tz'].includes(name));
