// Use as bars, each beside that of the year before. The pointer or the arrow keys show the figures of one.
import { ticks } from './chart.js';
import { frame, height, width } from './frame.js';
import { h } from './ui.js';

let selection = null; // the label of the selected bar: it outlives a refresh

const digits = (used) => (Math.abs(used) < 10 ? 3 : Math.abs(used) < 100 ? 1 : 0);
export const amount = (used, unit) =>
  used === null ? '–' : `${used.toLocaleString(undefined, { maximumFractionDigits: digits(used) })}\u00a0${unit}`;

// A label is a time on the site's clock: 2026-01, 2026-01-31 or 2026-01-31 08:00.
const formats = [
  { month: 'long', year: 'numeric' },
  { day: 'numeric', month: 'short', year: 'numeric' },
  { month: 'short' },
  { day: 'numeric', month: 'short' },
].map((options) => new Intl.DateTimeFormat(undefined, { ...options, calendar: 'gregory', timeZone: 'UTC' }));
const dateOf = (label, first) => formats[first + (label.length > 7)].format(new Date(label.slice(0, 10)));
const clock = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit', timeZone: 'UTC' });
const hourOf = (label) => label.slice(11).replace(/^\d\d:\d\d/, (hour) => clock.format(new Date(`2000-01-01T${hour}Z`)));
export const titleOf = (label) => `${dateOf(label, 0)} ${hourOf(label)}`.trim();
const yearBefore = (label) => `${label.slice(0, 4) - 1}${label.slice(4)}`;

function axis(bars) {
  // A phone shows every second label. Only the names of months are short enough for six there.
  const labelsMax = bars[0].label.length === 7 && bars.length <= 24 ? 12 : 8,
    every = Math.ceil(bars.length / labelsMax);
  const text = (label) =>
    label.length === 7 && bars.length > 24 ? label : (bars.length <= 24 && hourOf(label)) || dateOf(label, 2);
  return h(
    'svg',
    { class: 'times', 'aria-hidden': 'true' },
    bars.map(
      ({ label }, i) =>
        i % every === 0 &&
        h('text', { x: `${((100 * (i + 0.5)) / bars.length).toFixed(2)}%`, y: 14, 'text-anchor': 'middle' }, text(label)),
    ),
  );
}

export function barChart({ bars, unit, now_ms }, redraw) {
  const kinds = bars.some((bar) => bar.year_before.used !== null) ? ['year_before', 'use'] : ['use'];
  const values = bars.flatMap((bar) => kinds.map((kind) => bar[kind].used ?? 0));
  const scale = ticks(Math.min(0, ...values), Math.max(0, ...values)),
    slot = width / bars.length,
    wide = (0.8 * slot) / kinds.length;
  const y = (value) => (((scale[0] - value) / (scale[0] - scale.at(-1))) * height).toFixed(1);
  const selected = bars.find((bar) => bar.label === selection);
  const shown = selected ?? bars.findLast((bar) => bar.use.used !== null) ?? bars.at(-1);

  const box = (i, k, used) =>
    `M${((i + 0.1) * slot + k * wide).toFixed(2)} ${y(0)}V${y(used)}h${(0.94 * wide).toFixed(2)}V${y(0)}Z`;
  const boxes = (kind, k) =>
    [false, true].map((inDoubt) =>
      h('path', {
        class: `column ${kind}${inDoubt ? ' doubtful' : ''}`,
        d: bars.map(({ [kind]: one }, i) => (one.used !== null && one.in_doubt === inDoubt ? box(i, k, one.used) : '')).join(''),
      }),
    );
  const legend = (kind, ...text) => h('span', { class: 'legend' }, h('i', { class: `column ${kind}` }), text);
  const select = (index) => {
    const label = index === null ? null : bars[Math.max(0, Math.min(bars.length - 1, index))].label;
    if (label === selection) return;
    selection = label;
    redraw();
  };
  return frame({
    label: 'Use as bars. The table below has the same figures.',
    caption: [
      legend('use', `${titleOf(shown.label)}${shown.to_ms > now_ms ? ' so far' : ''} `, h('b', {}, amount(shown.use.used, unit))),
      kinds.length > 1 &&
        legend(
          'year_before',
          shown.label.length === 7
            ? `${shown.to_ms > now_ms ? 'All of ' : ''}${titleOf(yearBefore(shown.label))} `
            : 'A year before ',
          h('b', {}, amount(shown.year_before.used, unit)),
        ),
      bars.some((bar) => kinds.some((kind) => bar[kind].in_doubt)) && legend('doubtful', 'In doubt'),
    ],
    chosen: Boolean(selected),
    scale: scale.map((value) => (value ? value.toLocaleString(undefined, { maximumSignificantDigits: 6 }) : `0 ${unit}`)),
    paths: [
      h('path', { class: 'band', d: selected ? `M${bars.indexOf(selected) * slot} 0h${slot}V${height}h-${slot}Z` : '' }),
      h('path', { class: 'grid', d: scale.map((value) => `M0 ${y(value)}H${width}`).join('') }),
      kinds.map(boxes),
    ],
    axis: axis(bars),
    pick: (share) => select(Math.floor(share * bars.length)),
    move: (steps) => select(bars.indexOf(shown) + steps),
    leave: () => select(null),
  });
}
