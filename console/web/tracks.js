// A track is one field of one device over a period. Every chart of readings loads its tracks here, in steps, and gets
// points that hold their values, begin with the value from before the period, and break where nothing is known.
import { bucketsOf, heardWithin, momentsIn, pausesIn, piecesOf, usualPace } from './heard.js';
import { held, heldUntil, outagesOf } from './holding.js';
import { withMissing } from './missing.js';
import { silencesOf } from './silences.js';

/**
 * @typedef {import('./heard.js').Bucket & {mean: number, min: number, max: number, last: number}} Point
 * @typedef {{at_ms: number, mean: number, min: number, max: number, last: number, until_ms: number, joins: boolean,
 *   count?: number, last_ms?: number}} Held
 * @typedef {{from_ms?: number, to_ms?: number}} Period
 * @typedef {{value: unknown, event_ms: number, missing?: boolean}} Latest One of a device's latest values.
 * @typedef {{site: string, last_ms: number}} Device
 * @typedef {(query: object) => Promise<any>} Ask Calls the route `series` of the track's topic.
 * @typedef {object} Track
 * @property {string} topic
 * @property {string} key
 * @property {string} field
 * @property {string[]} fields
 * @property {Point[]} points
 * @property {number} step_ms
 * @property {number} scanned
 * @property {import('./missing.js').MissingPeriod[]} missing
 * @property {number} [remaining]
 * @property {string} [cursor]
 * @property {boolean} [is_state]
 * @property {Latest} [latest]
 * @property {{last: number, last_ms: number}} [before] The last value before the period.
 * @property {Track} [earlier] The search for that value.
 */

const pointsMax = 500,
  lookBackMs = 14 * 864e5;

/** @type {(topic: string, key: string, field: string, step_ms?: number) => Track} */
export const newTrack = (topic, key, field, step_ms = 1) => ({
  topic,
  key,
  field,
  step_ms,
  fields: [],
  points: [],
  scanned: 0,
  missing: [],
});

/**
 * Steps are powers of two, so finer buckets fit into coarser ones.
 * @param {Point[]} points The API leaves out `last` where it is the mean.
 * @param {number} stepMs
 */
function merged(points, stepMs) {
  /** @type {Map<number, Point>} */
  const buckets = new Map();
  for (const point of points.map((one) => ({ ...one, last: one.last ?? one.mean }))) {
    const at_ms = point.at_ms - (point.at_ms % stepMs),
      old = buckets.get(at_ms) ?? { ...point, count: 0, heard: 0 },
      count = old.count + point.count;
    const { last, last_ms } = point.last_ms >= old.last_ms ? point : old;
    const mean = old.mean + (point.mean - old.mean) * (point.count / count);
    buckets.set(at_ms, {
      at_ms,
      count,
      mean,
      min: Math.min(old.min, point.min),
      max: Math.max(old.max, point.max),
      last,
      last_ms,
      step_ms: stepMs,
      heard: old.heard | heardWithin(point, at_ms, stepMs),
    });
  }
  return [...buckets.values()].sort((a, b) => a.at_ms - b.at_ms);
}

/**
 * @param {Track} track
 * @param {{field: string, fields: string[], step_ms: number, is_state: boolean, points: Point[], heard: number[]}} series
 * @param {Period} period
 */
function addPoints(track, { field, fields, step_ms, is_state, points, heard }, { from_ms }) {
  Object.assign(track, { field, step_ms, fields: [...new Set([...track.fields, ...fields])].sort() });
  track.is_state ||= is_state;
  const all = merged([...track.points, ...bucketsOf({ points, heard, step_ms })], step_ms),
    isOver = (/** @type {Point} */ point) => point.at_ms + step_ms <= (from_ms || 0);
  track.before = all.findLast(isOver) ?? track.before;
  track.points = all.filter((point) => !isOver(point));
  while (track.points.length > pointsMax) {
    track.step_ms *= 2;
    track.points = merged(track.points, track.step_ms);
  }
}

/** @type {(tracks: Track[], ask: Ask, period: Period) => Promise<void>} */
async function readOn(tracks, ask, period) {
  const [{ key, field, cursor }] = tracks,
    devices = tracks.length > 1 ? { keys: tracks.map((track) => track.key).join('\n') } : { key };
  const step = await ask({ ...devices, field, cursor, step_ms: Math.max(...tracks.map((track) => track.step_ms)), ...period });
  // A point cannot give up a result that a query has replaced since.
  if (step.corrects && cursor && tracks.some((track) => track.points.length || track.before)) {
    const again = tracks.map((track) => ({ ...track, points: [], before: undefined, cursor: undefined }));
    await readOn(again, ask, period);
    for (const [i, track] of tracks.entries()) Object.assign(track, again[i]);
    return;
  }
  tracks.forEach((track, i) => {
    addPoints(track, step.series?.[i] ?? step, period);
    Object.assign(track, { cursor: step.next || step.end, remaining: step.remaining, scanned: track.scanned + step.scanned });
    track.missing = withMissing(track.missing, step);
  });
}

/** @type {(track: Track, from_ms: number) => void} */
function addLatest(track, from_ms) {
  if (!track.latest) return;
  const newest = track.points.at(-1),
    present = { last: Number(track.latest.value), last_ms: track.latest.event_ms };
  if (present.last_ms < from_ms) track.before = present;
  if (present.last_ms - (present.last_ms % track.step_ms) === newest?.at_ms) Object.assign(newest, present);
}

/**
 * Takes one step for tracks that have the same topic, field and cursor. Returns whether more is to be read.
 * @type {(tracks: Track[], ask: Ask, period: Period) => Promise<boolean>}
 */
export async function readStep(tracks, ask, period) {
  await readOn(tracks, ask, period);
  const from_ms = period.from_ms || 0,
    edge_ms = from_ms + ((period.to_ms || Date.now()) - from_ms) / 50;
  for (const track of tracks) addLatest(track, from_ms);
  if (tracks[0].remaining || !from_ms || !tracks[0].field) return Boolean(tracks[0].remaining);
  const late = tracks.filter((track) => !track.before && !(track.points[0]?.at_ms < edge_ms) && track.earlier?.remaining !== 0);
  if (!late.length) return false;
  for (const track of late) track.earlier ??= newTrack(track.topic, track.key, track.field);
  const searches = late.flatMap(({ earlier }) => (earlier && earlier.cursor === late[0].earlier?.cursor ? [earlier] : []));
  await readOn(searches, ask, { from_ms: Math.max(0, from_ms - lookBackMs), to_ms: from_ms });
  for (const track of late) if (track.earlier?.remaining === 0) track.before = track.earlier.points.at(-1);
  return late.some((track) => track.earlier?.remaining !== 0);
}

/**
 * Without a device, as for an imported thermometer, only the usual pace of the readings says what a gap is.
 * @param {Track} track
 * @param {{at_ms: number}[]} heard
 */
function gapsByPace(track, heard) {
  const usualMs = usualPace(track.points, heard);
  return pausesIn(heard, track.is_state ? lookBackMs : Math.min(lookBackMs, Math.max(60_000, 4 * usualMs)));
}

/**
 * The times in which the track's value is not known, and until when its last value stands.
 * @param {Track} track
 * @param {Device | undefined} device
 * @param {Period} period
 * @param {number} now
 * @param {() => void} redraw
 */
export function limitsOf(track, device, period, now, redraw) {
  const heard = track.remaining ? [] : [...(track.before ? [{ at_ms: track.before.last_ms }] : []), ...momentsIn(track.points)];
  // The device was heard after a period that is over, so a silence may reach its end.
  if (device && period.to_ms && period.to_ms < device.last_ms) heard.push({ at_ms: period.to_ms });
  const gaps = [
    ...outagesOf(device?.site ?? track.key?.split('/')[0], track.topic, { from_ms: period.from_ms, to_ms: period.to_ms }, redraw),
    ...(device ? silencesOf(device, track, heard, redraw) : gapsByPace(track, heard)),
    ...track.missing.filter(({ kind }) => kind !== 'possible').map(({ from_ms, to_ms }) => ({ from_ms: from_ms ?? 0, to_ms })),
  ];
  const isHeld = device && !track.remaining && !track.latest?.missing;
  return { gaps, end_ms: isHeld ? Math.min(heldUntil(device, now), period.to_ms || Infinity) : 0 };
}

/** @type {(track: Track, period: Period, limits: ReturnType<typeof limitsOf>) => Held[]} */
export function heldPoints({ before, points: buckets }, { from_ms = 0 }, { gaps, end_ms }) {
  const points = buckets.flatMap((bucket) => piecesOf(bucket, gaps));
  if (!before || points[0]?.at_ms <= from_ms) return held(points, gaps, end_ms);
  const { last, last_ms } = before,
    all = held([{ at_ms: from_ms, mean: last, min: last, max: last, last, last_ms }, ...points], gaps, end_ms);
  return all.slice(all[0].until_ms > from_ms ? 0 : 1);
}

/**
 * The mean of several devices. Each counts once, however often it sends, and only while its value stands.
 * @type {(lines: Held[][]) => Held[]}
 */
export function meanOf(lines) {
  if (lines.length === 1) return lines[0];
  const moments = [...new Set(lines.flat().flatMap((point) => [point.at_ms, point.until_ms]))].sort((a, b) => a - b);
  const standingAt = (/** @type {number} */ ms) =>
    lines.flatMap((line) => line.findLast((point) => point.at_ms === ms || (point.at_ms < ms && ms < point.until_ms)) ?? []);
  return moments.flatMap((at_ms, i) => {
    const standing = standingAt(at_ms),
      next = moments[i + 1] ?? at_ms;
    if (!standing.length) return [];
    const average = (/** @type {(point: Held) => number} */ of) =>
      standing.reduce((sum, point) => sum + of(point), 0) / standing.length;
    const mean = average((point) => (point.at_ms === at_ms ? point.mean : point.last)),
      lasts = standing.some((point) => point.until_ms > at_ms);
    const until_ms = lasts ? next : at_ms;
    return {
      at_ms,
      mean,
      min: mean,
      max: mean,
      last: average((point) => point.last),
      count: Math.max(...standing.map((point) => (point.at_ms === at_ms && point.count) || 1)),
      last_ms: Math.max(at_ms, ...standing.map((point) => point.last_ms ?? at_ms)),
      until_ms,
      joins: lasts && standingAt(next).length > 0,
    };
  });
}
