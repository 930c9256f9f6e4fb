// One chart of a value across a building's rooms and devices. The address holds the choice, so a link keeps it.
import { get } from './api.js';
import { linesChart } from './chart.js';
import { missingNotes } from './missing.js';
import { chartTools, periodId, periodText } from './period.js';
import { byRoom, byText, sensorsOf } from './rooms.js';
import { chartPeriod } from './series.js';
import { none } from './sources.js';
import { heldPoints, limitsOf, meanOf, newTrack, readStep } from './tracks.js';
import { h, menu } from './ui.js';
import { deviceTitle, fieldOf, isMinor, plainTitle, presentValues } from './values.js';

const linesMax = 12,
  devicesMax = 48,
  pointsMax = 200,
  refreshMs = 60_000,
  keysLengthMax = 3000;
const periods = [
  ['6h', '6 hours'],
  ['night', 'Last night'],
  ['1d', '24 hours'],
  ['7d', '7 days'],
  ['30d', '30 days'],
  ['365d', '365 days'],
];
let comparison = null; // what has been read for the present period: by source, its track
addEventListener('hashchange', () => (comparison = null));

// The rooms and devices that have this field. A room's line is the mean of its devices, and the console says which
// of them make its temperature.
function candidates({ devices, temperatures = [] }, field) {
  const sources = (list) =>
    list.flatMap((d) =>
      d.values.filter((v) => v.field === field && typeof v.value === 'number').map((v) => ({ ...v, device: d })),
    );
  const having = devices.filter((d) => sources([d]).length),
    rooms =
      field === 'temperature_c'
        ? temperatures.filter((one) => one.is_room).map((one) => [one.room, sensorsOf(one, devices)])
        : byRoom(sources(having), (v) => v.device.room).filter(([room]) => room);
  const alone = (d) => rooms.some(([, own]) => own.every((v) => v.device === d) && own.length === sources([d]).length);
  return [
    ...rooms.sort(([a], [b]) => byText(a, b)).map(([room, own]) => ({ id: `room:${room}`, name: room, sources: own })),
    ...having.map((d) => ({ id: `device:${d.name}`, name: deviceTitle(d), sources: sources([d]), redundant: alone(d) })),
  ];
}

const sourceId = (v) => JSON.stringify([v.topic, v.key, v.field]);

// The tracks that one pass over a topic can serve together with the first: those that have been read equally far.
function together(tracks) {
  const pass = (track) => JSON.stringify([track.topic, track.field, track.cursor, track.key.includes('\n') && track.key]);
  let length = 0;
  return tracks
    .filter((track) => pass(track) === pass(tracks[0]))
    .filter((track, i) => {
      length += encodeURIComponent(`${track.key}\n`).length;
      return length < keysLengthMax || i === 0;
    });
}

// One request at a time, because the console serves only three readers.
async function read(c, redraw) {
  c.reading = true;
  while (comparison === c) {
    const group = together(c.wanted.filter((track) => Date.now() - (track.read_ms ?? 0) > refreshMs));
    if (!group.length) break;
    try {
      const more = await readStep(group, (query) => get(`topics/${encodeURIComponent(group[0].topic)}/series`, query), c.period);
      for (const track of group) Object.assign(track, { read_ms: more ? 0 : Date.now(), whole: track.whole || !more });
      c.failure = '';
    } catch (error) {
      c.failure = error.message;
      break;
    }
    if (comparison === c) redraw();
  }
  c.reading = false;
}

function follow(id, period, sources, redraw) {
  if (comparison?.id !== id) comparison = { id, tracks: new Map() };
  const c = Object.assign(comparison, { period }),
    span = Math.max(pointsMax, (period.to_ms || Date.now()) - period.from_ms);
  for (const v of sources) {
    if (!c.tracks.has(sourceId(v)))
      c.tracks.set(sourceId(v), newTrack(v.topic, v.key, v.field, 2 ** Math.ceil(Math.log2(span / pointsMax))));
    c.tracks.get(sourceId(v)).latest = v;
  }
  c.wanted = [...new Set(sources.map((v) => c.tracks.get(sourceId(v))))];
  if (!c.reading) read(c, redraw);
  return c;
}

const sensorNote = ({ id, name, sources }) =>
  id.startsWith('room:') &&
  h(
    'p',
    { class: 'pages' },
    `${name}: ${sources.length > 1 ? 'the mean of ' : ''}${sources.map((v) => deviceTitle(v.device)).join(', ')}`,
  );

// `listed` is an answer of the route `devices` for one site.
export function render(listed, { route: { query }, set, redraw }) {
  const now = Date.now();
  const numbers = listed.devices.flatMap(presentValues).filter((v) => typeof v.value === 'number');
  const often = (field) => numbers.filter((v) => v.field === field).length;
  const fields = [...new Map(numbers.map((v) => [v.field, v])).values()].sort(
    (a, b) => isMinor(a) - isMinor(b) || often(b.field) - often(a.field),
  );
  if (!fields.length) return h('p', { class: 'muted' }, none('No device here has sent a number that you may see.', 'watcher'));
  const { field } = fields.find((v) => v.field === query.value) ?? fields[0],
    period = query.from === 'dates' || periods.some(([id]) => id === query.from) ? query.from : '1d';
  const all = candidates(listed, field),
    ids = (query.compare ?? '').split('\n');
  const chosen = ids
      .map((id) => all.find((one) => one.id === id))
      .filter(Boolean)
      .slice(0, linesMax),
    wanted = chosen.flatMap((one) => one.sources);
  const id = periodId({ from: period, since: query.since, until: query.until, from_ms: query.from_ms, to_ms: query.to_ms }),
    c = follow(id, chartPeriod(period, query), wanted.length > devicesMax ? [] : wanted, redraw),
    seriesOf = (v) => c.tracks.get(sourceId(v)),
    missing = c.wanted.flatMap((track) => track.missing);
  const heldOf = (v) => heldPoints(seriesOf(v), c.period, limitsOf(seriesOf(v), v.device, c.period, now, redraw));
  const lineOf = ({ sources }) => meanOf(sources.map(heldOf));
  const lines = chosen.map((one) => ({
    name: one.name,
    points: one.sources.every((v) => seriesOf(v)?.whole) ? lineOf(one) : [],
  }));
  const toggle = (one) =>
    set({
      value: field,
      compare: (chosen.includes(one) ? chosen.filter((other) => other !== one) : [...chosen, one]).map(({ id }) => id).join('\n'),
    });
  const note =
    wanted.length > devicesMax
      ? `These rooms have more than ${devicesMax} devices together. Choose fewer.`
      : c.failure ||
        (!chosen.length ? 'Choose up to twelve rooms or devices.' : !wanted.every((v) => seriesOf(v)?.whole) && 'Reading…');
  return h(
    'div',
    { class: 'compare' },
    h(
      'div',
      { class: 'tools' },
      menu(
        'field',
        'Value',
        fields.map((v) => [v.field, plainTitle({ ...v, name: v.field })]),
        field,
        (value) => set({ value }),
      ),
      chartTools(periods, period, query, (id) => (value) => set({ [id]: value })),
    ),
    h(
      'div',
      { class: 'choices', role: 'group', 'aria-label': 'Rooms and devices to compare' },
      all
        .filter((one) => !one.redundant || chosen.includes(one))
        .map((one) =>
          h(
            'button',
            {
              type: 'button',
              'aria-pressed': String(chosen.includes(one)),
              disabled: !chosen.includes(one) && chosen.length === linesMax,
              onclick: () => toggle(one),
            },
            one.name,
          ),
        ),
    ),
    h('div', {}, chosen.length > 0 && periodText(c.period)),
    h('p', { class: 'pages', role: 'status' }, note),
    missingNotes(missing),
    h(
      'div',
      {},
      chosen.length > 0 &&
        (!note || lines.some((line) => line.points.length)) &&
        linesChart({ label: fieldOf(field).title, lines, unit: fieldOf(field).unit, period: c.period, missing, redraw }),
    ),
    h('div', {}, chosen.map(sensorNote)),
  );
}
