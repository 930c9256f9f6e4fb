// The figures above the bars: the period's use, and how it compares with the year before.
import { amount, titleOf } from './bars.js';
import { h, plural, status } from './ui.js';

export const percent = (now, before) =>
  (now / before - 1).toLocaleString(undefined, { style: 'percent', signDisplay: 'exceptZero' }).replace('-', '−');

const sumOf = (bars, kind) => bars.reduce((sum, bar) => sum + bar[kind].used, 0);
const tile = (title, figure, note) =>
  h('li', {}, h('span', { class: 'muted' }, title), figure, h('span', { class: 'muted' }, note));

// Only bars that are over, and sure in both years, can be compared.
function comparison({ bars, unit, now_ms }, title) {
  const alike = bars.filter(
    (bar) =>
      bar.to_ms <= now_ms && bar.comparable && [bar.use, bar.year_before].every((one) => one.used !== null && !one.in_doubt),
  );
  const now = sumOf(alike, 'use'),
    before = sumOf(alike, 'year_before');
  return (
    before > 0 &&
    tile(title(alike.length), percent(now, before), `${amount(now, unit)} against ${amount(before, unit)} a year before`)
  );
}

// `days` is the answer for the days of the month that is still running, if there is one.
export function summary(answer, by, days) {
  const used = answer.bars.filter((bar) => bar.use.used !== null),
    doubts = used.filter((bar) => bar.use.in_doubt).length;
  if (!used.length) return h('ul', { class: 'readings large' });
  return h(
    'ul',
    { class: 'readings large summary' },
    tile(
      [...new Set([used[0], used.at(-1)])].map((bar) => titleOf(bar.label)).join(' to '),
      amount(sumOf(used, 'use'), answer.unit),
      [`in ${plural(used.length, by)} `, doubts > 0 && status('warning', `${doubts} in doubt`)],
    ),
    comparison(answer, (count) => plural(count, `whole ${by}`)),
    days && !days.missing && comparison(days, (count) => `${plural(count, 'day')} of ${titleOf(days.bars[0].label.slice(0, 7))}`),
  );
}
