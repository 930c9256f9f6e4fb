// When a value was read. A chart's point may stand for many hours, so it has a bit for each 32nd of them with a reading.

/**
 * @typedef {{at_ms: number, count: number, step_ms: number, heard: number, last_ms: number}} Bucket
 * @typedef {{at_ms: number, last_ms?: number, pace_ms?: number}} Moment `pace_ms` is set if readings came closer than that.
 * @typedef {{from_ms: number, to_ms: number}} Gap
 */

const slots = Array.from({ length: 32 }, (_, i) => i);

/** @type {(bucket: Omit<Bucket, 'last_ms'>) => number[]} */
const timesIn = ({ at_ms, step_ms, heard }) =>
  slots.filter((i) => (heard >>> i) & 1).map((i) => at_ms + Math.ceil((i * step_ms) / slots.length));

/**
 * The points of an answer of the route `series`, each with all that is known of its times.
 * @type {<T extends {at_ms: number, count: number, last_ms?: number}>(series: {points: T[], heard: number[], step_ms: number}) => (T & Bucket)[]}
 */
export const bucketsOf = ({ points, heard, step_ms }) =>
  points.map((point, i) => {
    const bucket = { ...point, step_ms, heard: heard[i] };
    return { ...bucket, last_ms: point.last_ms ?? Math.max(...timesIn(bucket)) };
  });

/**
 * Its bits within the longer bucket that begins at `at_ms`.
 * @type {(bucket: Bucket, at_ms: number, step_ms: number) => number}
 */
export const heardWithin = (bucket, at_ms, step_ms) =>
  bucket.step_ms === step_ms
    ? bucket.heard
    : timesIn(bucket).reduce((bits, ms) => bits | (1 << Math.floor(((ms - at_ms) * slots.length) / step_ms)), 0);

/** @type {(buckets: Bucket[]) => Moment[]} */
export const momentsIn = (buckets) =>
  buckets.flatMap((bucket) => {
    const times = timesIn(bucket),
      slotMs = Math.floor(bucket.step_ms / slots.length);
    const pace_ms = bucket.count > times.length ? slotMs : undefined;
    return times.map((at_ms) => ({ at_ms, last_ms: at_ms + slotMs, pace_ms }));
  });

/**
 * The usual time between readings. Those that share a slot count as a slot apart.
 * @type {(buckets: Bucket[], moments: Moment[]) => number}
 */
export function usualPace(buckets, moments) {
  const steps = moments.slice(1).map((one, i) => one.at_ms - moments[i].at_ms);
  const shared = buckets.reduce((sum, bucket) => sum + bucket.count - timesIn(bucket).length, 0);
  const slotMs = (buckets[0]?.step_ms ?? 0) / slots.length;
  return steps.sort((a, b) => a - b)[Math.floor(0.75 * (steps.length + shared - 1)) - shared] ?? slotMs;
}

/**
 * A pause that is like its neighbours is only another pace, as in an imported history of hours.
 * @type {(moments: Moment[], limitMs: number) => Gap[]}
 */
export function pausesIn(moments, limitMs) {
  const sorted = moments.toSorted((a, b) => a.at_ms - b.at_ms);
  /** @param {number} i */
  const distance = (i) => (sorted[i - 1] && sorted[i] ? sorted[i].at_ms - sorted[i - 1].at_ms : Infinity);
  let heardMs = sorted[0]?.at_ms;
  return sorted.flatMap(({ at_ms, last_ms = at_ms, pace_ms = Infinity }, i) => {
    const around =
      sorted.length > 2 ? Math.min(distance(i - 1), distance(i + 1), pace_ms, sorted[i - 1]?.pace_ms ?? Infinity) : 0;
    const pause = at_ms - heardMs > Math.max(limitMs, 3 * around) ? [{ from_ms: heardMs + limitMs, to_ms: at_ms }] : [];
    heardMs = Math.max(heardMs, last_ms);
    return pause;
  });
}

/**
 * One piece for each run of its readings between the gaps, so that a line also breaks within a bucket.
 * @type {<T extends Bucket>(bucket: T, gaps: Gap[]) => T[]}
 */
export function piecesOf(bucket, gaps) {
  const inside = gaps.filter((gap) => gap.from_ms < bucket.last_ms && gap.to_ms > bucket.at_ms);
  if (!inside.length) return [bucket];
  const runs = Map.groupBy(timesIn(bucket), (ms) => inside.filter((gap) => gap.to_ms <= ms).length);
  return [...runs.values()].map((times, i) => ({
    ...bucket,
    at_ms: times[0],
    last_ms: i === runs.size - 1 ? Math.max(bucket.last_ms, times[0]) : Math.max(...times),
  }));
}
