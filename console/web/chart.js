// Lines over time. The pointer, a tap or the arrow keys show the value at a moment.
import { frame, height, width } from './frame.js';
import { fromLocal, h, number, short, time, zoneOffset as offset } from './ui.js';

const timeLabelsMax = 6;
const selections = new Map(); // by label, the selected moment: it outlives a refresh
addEventListener('hashchange', () => selections.clear());

// Round numbers around the values, from the top.
export function ticks(min, max) {
  const rough = (max - min > Math.abs(max) * 1e-9 ? max - min : Math.abs(max) || 3) / 3,
    power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((value) => value >= rough * 0.999);
  const bottom = Math.floor(min / step),
    top = Math.max(bottom + 1, Math.ceil(max / step));
  return Array.from({ length: top - bottom + 1 }, (_, i) => (top - i) * step);
}

const second = 1000,
  minute = 60 * second,
  hour = 60 * minute,
  day = 24 * hour;
const timeSteps = [
  ...[1, 2, 5, 10, 15, 30].flatMap((n) => [n * second, n * minute]),
  ...[1, 2, 3, 6, 12].map((n) => n * hour),
  ...[1, 2, 7, 14, 28].map((n) => n * day),
].sort((a, b) => a - b);

// The first days of months, with the year in January.
function monthTicks(begin, span) {
  const every =
    [1, 2, 3, 6, 12].find((months) => span / (30.5 * day * months) <= timeLabelsMax) ??
    12 * Math.ceil(span / (365 * day * timeLabelsMax));
  const first = new Date(begin - offset(begin)),
    marks = [];
  for (let month = every * Math.ceil((12 * first.getUTCFullYear() + first.getUTCMonth() + 1) / every); ; month += every) {
    const ms = fromLocal(Date.UTC(Math.floor(month / 12), month % 12));
    if (!(ms <= begin + span)) return marks;
    marks.push([ms, month % 12 ? time.month(ms) : time.year(ms)]);
  }
}

// Round local times within the span, and the format that tells them apart.
function timeTicks(begin, span) {
  if (span > 84 * day) return monthTicks(begin, span);
  const step = timeSteps.find((one) => span / one < timeLabelsMax) ?? Math.ceil(span / timeLabelsMax / day) * day;
  const moments = [];
  for (let local = Math.ceil((begin - offset(begin)) / step) * step; local + offset(local) <= begin + span; local += step)
    moments.push(fromLocal(local));
  const isMidnight = (ms) => (ms - offset(ms)) % day === 0;
  return moments.map((ms) => [
    ms,
    step < minute ? time.second(ms) : step >= day || isMidnight(ms) ? time.day(ms) : time.minute(ms),
  ]);
}

// The policy of the page allows no style attribute, so the labels are the text of a drawing.
export function timeAxis(begin, span) {
  const mark = ([ms, text]) => {
    const share = (ms - begin) / span,
      anchor = share < 0.06 ? 'start' : share > 0.9 ? 'end' : 'middle';
    return h('text', { x: `${(100 * share).toFixed(2)}%`, y: 14, 'text-anchor': anchor }, text);
  };
  return h('svg', { class: 'times', 'aria-hidden': 'true' }, span > 0 && timeTicks(begin, span).map(mark));
}

const isHeld = (points) => points[0]?.until_ms !== undefined; // see holding.js

// Splits the points, so that no line is drawn across an outage. The console samples its own figures at a fixed pace.
function runs(points) {
  const steps = points.slice(1).map((point, i) => point.at_ms - points[i].at_ms);
  const limit = Math.max(30_000, 6 * steps.toSorted((a, b) => a - b)[steps.length >> 1]),
    all = [[]];
  for (const [i, point] of points.entries()) {
    if (isHeld(points) ? points[i - 1]?.joins === false : steps[i - 1] > limit) all.push([point]);
    else all.at(-1).push(point);
  }
  return all;
}

// A held value stands level until the next. Points that are only a few pixels apart are simply joined.
function corners(run, x, y, which) {
  return run.flatMap((point) => {
    const own = `${x(point)} ${y(point[which])}`,
      end = x({ at_ms: point.until_ms ?? point.at_ms });
    return end - x(point) > 8 || which === 'last' ? [own, `${x(point)} ${y(point.last)}`, `${end} ${y(point.last)}`] : [own];
  });
}
const through = (run, x, y, which) => corners(run, x, y, which).join('L');

// The point of this moment, or the value that stands then. Nothing in a gap.
function valueAt(points, ms) {
  const point = points.findLast((one) => one.at_ms <= ms);
  if (point?.at_ms === ms) return point;
  return point?.until_ms >= ms ? { at_ms: ms, mean: point.last, min: point.last, max: point.last, last: point.last } : undefined;
}

const path = (kind, parts) => h('path', { class: kind, d: parts.join('') });
const nearest = (points, ms) => points.reduce((a, b) => (Math.abs(b.at_ms - ms) < Math.abs(a.at_ms - ms) ? b : a));

// The line, with a dot for each lone point and for the one whose value is shown.
function line(points, shown, x, y, kind = '', which = 'mean') {
  const all = runs(points).filter((run) => run.length),
    trace = (run) => `M${through(run, x, y, which)}`;
  return [
    path(`line ${kind}`, all.map(trace)),
    path(
      `line dots ${kind}`,
      [...all.filter((run) => run.length === 1), shown ? [shown] : []]
        .filter((run) => run.length)
        .map((run) => `M${x(run[0])} ${y(run[0][which])}h0`),
    ),
  ];
}

// The axes and the cursor for these points. `draw` returns the paths, and `caption` the values at the shown moment.
// `lines` have the points of each line. The scale includes the values in `reach`.
// `words` name 0 and 1 instead. `missing` periods are shaded.
function figure({ label, points, period = {}, missing = [], unit, redraw, draw, caption, reach = [], words, lines = [points] }) {
  if (!points.length) return h('p', { class: 'muted' }, 'No figures yet.');
  const newest = points.at(-1),
    begin = period.from_ms || points[0].at_ms,
    chosenEnd = period.from_ms ? Math.min(period.to_ms || Infinity, Date.now()) : 0,
    span = Math.max(chosenEnd, newest.until_ms ?? newest.at_ms) - begin;
  const scale = words
    ? [1, 0]
    : ticks(Math.min(...reach, ...points.map((p) => p.min)), Math.max(...reach, ...points.map((p) => p.max)));
  // "100m" before a unit would read as a prefix.
  const [perUnit, scaleUnit] = unit === 'Wh' && scale[0] >= 10_000 ? [1000, 'kWh'] : [1, unit],
    isLong = scale[0] >= 10_000 && (!unit || unit.startsWith('/'));
  const tick = (value) => words?.[value] ?? (isLong ? short(value) : number(Number((value / perUnit).toPrecision(10))));
  const x = (point) => (span ? Math.max(0, Math.min(1, (point.at_ms - begin) / span)) * width : width).toFixed(1);
  const y = (value) => (((scale[0] - value) / (scale[0] - scale.at(-1))) * height).toFixed(1);
  const at = Date.now() - begin > 864e5 ? time.date : span > 18e5 ? time.minute : time.second;

  const selected = selections.get(label) ?? newest.at_ms,
    near = nearest(points, selected),
    snapMs = span / (lines.some((one) => valueAt(one, selected)) ? 60 : 500), // A gap must not show its neighbour's value.
    shownMs = !isHeld(points) || Math.abs(near.at_ms - selected) < snapMs ? near.at_ms : selected;
  // A point stands at the start of its bucket, which is not the time of a lone reading in it.
  const lastMs = shownMs === near.at_ms && near.count ? near.last_ms : shownMs,
    [from, to] = [near.count > 1 ? shownMs : lastMs, lastMs].map((ms) => at(Math.max(begin, ms)));
  const select = (ms) => {
    if (ms === undefined) selections.delete(label);
    else selections.set(label, ms);
    redraw();
  };
  const grid = path(
    'grid',
    scale.map((value) => `M0 ${y(value)}H${width}`),
  );
  const box = ({ from_ms, to_ms }) => `M${x({ at_ms: from_ms ?? 0 })} 0V${height}H${x({ at_ms: to_ms })}V0Z`;
  return frame({
    label: `${label}. Use the arrow keys to read values.`,
    caption: [caption(shownMs), from === to ? ` at ${from}` : ` from ${from} to ${to}`],
    chosen: selections.has(label),
    scale: scale.map((value) => [tick(value), unit.startsWith('/') ? '' : ' ', scaleUnit]),
    paths: [
      path('gap', missing.map(box)),
      ...draw(x, y, shownMs, grid),
      path('cursor', selections.has(label) ? [`M${x({ at_ms: shownMs })} 0V${height}`] : []),
    ],
    axis: timeAxis(begin, span),
    pick: (share) => select(begin + share * span),
    move: (steps) => select(points[Math.max(0, Math.min(points.length - 1, points.indexOf(near) + steps))].at_ms),
    leave: () => select(undefined),
  });
}

const valueText = (point, describe) => h('b', {}, point ? describe(point) : 'No value');

// points: [{at_ms, mean, min, max}] in order of time; the area between min and max is shaded.
// limits: [{test, value}], each drawn as a dashed line.
// setpoints: held points, drawn as steps beside the line. With `which` as 'last', the line itself is drawn so.
export const chart = ({ points, unit = '', describe, limits = [], setpoints = [], which, ...more }) =>
  figure({
    ...more,
    points,
    unit,
    reach: [...limits.map(({ value }) => value), ...setpoints.map(({ last }) => last)],
    caption: (ms) => [
      setpoints.length > 0 &&
        h('span', { class: 'legend' }, h('i', { class: 'colour-1' }), `Setpoint ${number(valueAt(setpoints, ms)?.last)} ${unit}`),
      ...limits.map(({ test, value }) =>
        h('span', { class: 'legend' }, h('i', { class: 'limit dashed' }), `Alarm ${test} ${number(value)} ${unit}`),
      ),
      valueText(valueAt(points, ms), describe),
    ],
    draw: (x, y, ms, grid) => [
      path(
        'band',
        runs(points).map((run) => `M${through(run, x, y, 'max')}L${corners(run, x, y, 'min').toReversed().join('L')}Z`),
      ),
      grid,
      limits.map(({ value }) => path('line limit dashed', [`M0 ${y(value)}H${width}`])),
      setpoints.length > 0 && line(setpoints, null, x, y, 'setpoint colour-1', 'last'),
      line(points, valueAt(points, ms), x, y, '', which),
    ],
  });

// A state holds until the next one comes, so it is drawn as steps. A point that had both states gets a full stroke.
export function stateChart({ points, words, ...more }) {
  const last = (point) => Number((point.last ?? point.mean) > 0);
  const describe = (point) => [point.min !== point.max && `${words[1 - last(point)]}, then `, words[last(point)]];
  const draw = (x, y, ms, grid) => {
    const step = (point) => `H${x(point)}V${y(Number(point.min > 0))}V${y(Number(point.max > 0))}V${y(last(point))}`;
    const steps = (run) => `M${x(run[0])} ${y(last(run[0]))}${run.map(step).join('')}H${x({ at_ms: run.at(-1).until_ms })}`;
    const shown = valueAt(points, ms);
    return [
      path(
        'band',
        runs(points).map((run) => `${steps(run)}V${y(0)}H${x(run[0])}Z`),
      ),
      grid,
      path('line', runs(points).map(steps)),
      path('line dots', shown ? [`M${x(shown)} ${y(last(shown))}h0`] : []),
    ];
  };
  return figure({ ...more, points, unit: '', words, caption: (ms) => valueText(valueAt(points, ms), describe), draw });
}

// lines: up to twelve of {name, points}, which are held. Six colours come solid and dashed.
export function linesChart({ lines, unit, ...more }) {
  const moments = new Map();
  for (const { at_ms, mean, last, count = 1, last_ms = at_ms } of lines.flatMap(({ points }) => points)) {
    const old = moments.get(at_ms) ?? { min: mean, max: mean, count, last_ms };
    moments.set(at_ms, {
      at_ms,
      until_ms: at_ms,
      count: Math.max(old.count, count),
      last_ms: Math.max(old.last_ms, last_ms),
      min: Math.min(old.min, mean, last),
      max: Math.max(old.max, mean, last),
    });
  }
  const kind = (i) => `colour-${i % 6}${i < 6 ? '' : ' dashed'}`;
  const value = (point) => (point ? `${number(Number(point.mean.toFixed(Math.abs(point.mean) < 10 ? 2 : 1)))} ${unit}` : '–');
  return figure({
    ...more,
    points: [...moments.values()].sort((a, b) => a.at_ms - b.at_ms),
    lines: lines.map((one) => one.points),
    unit,
    caption: (ms) =>
      lines.map((one, i) =>
        h('span', { class: 'legend' }, h('i', { class: kind(i) }), `${one.name} `, h('b', {}, value(valueAt(one.points, ms)))),
      ),
    draw: (x, y, ms, grid) => [grid, ...lines.map((one, i) => line(one.points, valueAt(one.points, ms), x, y, kind(i)))],
  });
}

// One figure of the console's history, as an area from zero.
export const historyChart = (label, history, figureOf, format, unit, redraw) =>
  h(
    'section',
    {},
    h('h2', {}, label),
    chart({
      label,
      unit,
      redraw,
      describe: (point) => format(point.mean),
      points: history.map((point) => ({ at_ms: point.at_ms, min: 0, mean: figureOf(point), max: figureOf(point) })),
    }),
  );
