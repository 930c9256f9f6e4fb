// Whether a site's events are all there: one bar over the period, and the times that are not complete.
import { follow } from './background.js';
import { withCode } from './faults.js';
import { ago, count, duration, h, menu, status, table, time } from './ui.js';

const width = 1000,
  narrowest = 4,
  rowsMax = 10,
  dayMs = 86_400_000;
const refreshMs = 60_000; // Each answer reads the fleet's topics.
const periods = [
  ['1', '24 hours'],
  ['7', '7 days'],
  ['30', '30 days'],
  ['365', '365 days'],
];
const names = {
  complete: 'Complete',
  pending: 'Not confirmed yet',
  unknown: 'No record',
  unheard: 'Could not hear',
  lost: 'Lost',
};
const levels = { unheard: 'warning', lost: 'critical' };
// The topics lack a dead letter's event too, but it can be replayed, and Overview does not count it as lost.
const isLetter = (p) => p.reason === 'dead_letters';
function lostName(all) {
  const lost = all.filter((p) => p.state === 'lost');
  return !lost.some(isLetter) ? names.lost : lost.every(isLetter) ? 'Dead letters' : 'Lost, or dead letters';
}

// The worse is drawn over the better, and wide enough to be seen. Faults are also taller, for those who see no colour.
function bar({ from_ms, to_ms, bar: parts }, states) {
  const x = (ms) => (width * (ms - from_ms)) / (to_ms - from_ms);
  const box = (part) => {
    const wide = Math.max(narrowest, x(part.to_ms) - x(part.from_ms)),
      top = { lost: 0, unheard: 4 }[part.state] ?? 8;
    return `M${Math.min(x(part.from_ms), width - wide).toFixed(1)} ${top}h${wide.toFixed(1)}V24h-${wide.toFixed(1)}Z`;
  };
  return h(
    'svg',
    { class: 'span', viewBox: `0 0 ${width} 24`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    states.map((state) =>
      h('path', {
        'data-state': state,
        d: parts
          .filter((part) => part.state === state)
          .map(box)
          .join(''),
      }),
    ),
  );
}

const events = (p) =>
  p.events_max ? `up to ${count(p.events_max)}` : p.events ? count(p.events) : p.state === 'lost' && 'Unknown';
const columns = [
  { name: 'From', narrow: 'main', cell: (p) => time.moment(p.from_ms) },
  {
    name: 'Kind',
    narrow: 'side',
    cell: (p) => (isLetter(p) ? status('warning', 'Dead letters') : status(levels[p.state], names[p.state])),
  },
  { name: 'For', num: true, cell: (p) => duration(p.to_ms - p.from_ms) },
  { name: 'Events', num: true, cell: events },
  { name: 'Reason', narrow: 'wide', cell: (p) => withCode([p.subject, p.explanation].filter(Boolean).join(': ')) },
];

function details(answer) {
  const total = (state) => answer.bar.reduce((sum, part) => sum + (part.state === state ? part.to_ms - part.from_ms : 0), 0);
  const states = Object.keys(names).filter(total);
  const faults = ['lost', 'unheard'].flatMap((state) => answer.periods.filter((p) => p.state === state).reverse());
  return [
    bar(answer, states),
    h('p', { class: 'ends muted' }, h('span', {}, time.date(answer.from_ms)), h('span', {}, time.date(answer.to_ms))),
    h(
      'ul',
      {},
      states.map((state) =>
        h(
          'li',
          { 'data-state': state },
          `${state === 'lost' ? lostName(answer.periods) : names[state]}: ${duration(total(state))}`,
        ),
      ),
    ),
    faults.length > 0 &&
      table({ caption: 'What the site missed', columns, rows: faults.slice(0, rowsMax), key: (p) => faults.indexOf(p) }),
    faults.length > rowsMax && h('p', { class: 'pages' }, `These are ${rowsMax} of ${count(faults.length)} periods.`),
  ];
}

export function render(site, { route: { query }, set, redraw }) {
  const days = periods.some(([id]) => id === query.days) ? query.days : '30',
    from_ms = site.now_ms - (site.now_ms % 3_600_000) - days * dayMs;
  // It asks again at once when the site's state changes, or the site reports a loss.
  const path = `losses/${encodeURIComponent(site.name)}`,
    { answer, failure } = follow(`coverage ${site.state} ${site.gaps}`, path, { from_ms }, redraw, refreshMs);
  const until = answer?.complete_until_ms
    ? `The site has delivered until ${time.date(answer.complete_until_ms)}.`
    : 'No delivery is confirmed yet.';
  return h(
    'div',
    { class: 'coverage' },
    h(
      'div',
      { class: 'tools' },
      menu('days', 'Last', periods, days, (chosen) => set({ days: chosen })),
      h('span', {}, failure || (answer ? until : 'Reading…'), answer && [' Checked ', ago(answer.to_ms, site.now_ms), '.']),
    ),
    h('div', {}, answer && details(answer)),
  );
}
