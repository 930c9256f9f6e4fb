// When a device sent nothing for longer than its limit for silence. Nobody records that, so its readings have to tell.
import { get } from './api.js';
import { bucketsOf, momentsIn, pausesIn } from './heard.js';
import { chartable } from './values.js';

const valuesMax = 12;
let searches = new Map(); // by value: what the device's other values have shown
addEventListener('hashchange', () => (searches = new Map()));

// What is left of a pause, if the device was heard at these points.
function without(pause, points, limitMs) {
  const left = [];
  let { from_ms } = pause;
  for (const { at_ms, last_ms = at_ms } of [...points.filter((point) => point.at_ms < pause.to_ms), { at_ms: pause.to_ms }]) {
    if (at_ms > from_ms) left.push({ from_ms, to_ms: at_ms });
    from_ms = Math.max(from_ms, last_ms + limitMs);
  }
  return left;
}

async function narrow(pauses, values, limitMs, isWanted) {
  let left = pauses;
  for (const { topic, key, field } of values) {
    const period = { from_ms: left[0]?.from_ms - limitMs, to_ms: left.at(-1)?.to_ms };
    for (let step = { remaining: 1 }; step.remaining && left.length && isWanted();) {
      step = await get(`topics/${encodeURIComponent(topic)}/series`, { key, field, ...period, cursor: step.next || step.end });
      const heard = momentsIn(bucketsOf(step));
      left = left.flatMap((pause) => without(pause, heard, limitMs));
    }
  }
  return left;
}

// `points` are all moments of one value. A pause in it is a silence only if the device's other values have paused too.
// While those cannot be read, every pause counts: a gap claims less than a line.
export function silencesOf(d, { key, field }, points, redraw) {
  const pauses = d?.silent_after_ms ? pausesIn(points, d.silent_after_ms) : [];
  if (!pauses.length) return [];
  const name = JSON.stringify([key, field]),
    id = pauses.map((pause) => pause.from_ms).join();
  if (searches.get(name)?.id !== id) {
    const others = d.values.filter((v) => chartable(v.value) && (v.key !== key || v.field !== field)).slice(0, valuesMax);
    const search = { id, silences: pauses },
      isWanted = () => searches.get(name) === search;
    // One request at a time, because the console serves only three readers.
    search.done = Promise.all([...searches.values()].map((other) => other.done))
      .then(() => narrow(pauses, others, d.silent_after_ms, isWanted))
      .then(
        (silences) => {
          search.silences = silences;
          redraw();
        },
        () => (search.id = ''),
      );
    searches.set(name, search);
  }
  return searches.get(name).silences;
}
