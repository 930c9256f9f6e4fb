// The parts of the page that need no browser. one_meaning_test.py runs it: node web_logic.mjs CHECK [ARGUMENTS]
import assert from 'node:assert/strict';

const storage = { getItem: () => null };
Object.assign(globalThis, { addEventListener() {}, sessionStorage: storage, localStorage: storage });
const load = (name) => import(`../../console/web/${name}.js`);
const iso = (ms) => new Date(ms).toISOString().slice(5, 16);
const askFor = (url, topic) => async (query) => {
  const given = new URLSearchParams(Object.entries(query).filter(([, value]) => value));
  // On a busy machine, the console may close an idle connection just as it is used again.
  return (await fetch(`${url}/api/v1/topics/${topic}/series?${given}`, { headers: { connection: 'close' } })).json();
};

async function periods() {
  const { periodId, periodOf, periodParts } = await load('period');
  (await load('ui')).useZone('Europe/Amsterdam');
  const at = (now, query) => {
    Date.now = () => Date.parse(now);
    return Object.values(periodOf(query)).map(iso).join(' ');
  };
  const night = { period: 'last_night' };
  for (const now of ['2026-10-25T00:30+02:00', '2026-10-25T09:00+01:00', '2026-10-25T22:30+01:00'])
    assert.equal(at(now, night), '10-24T20:00 10-25T05:00', now);
  const [id, link] = [periodId(night), Object.fromEntries(periodParts(night).map(([name, value]) => [name, `${value}`]))];
  assert.equal(at('2026-10-26T07:00+01:00', night), '10-25T21:00 10-26T05:00');
  assert.notEqual(periodId(night), id, 'an open page moves on');
  assert.equal(at('2026-11-20T07:00+01:00', link), '10-24T20:00 10-25T05:00', 'a link stays');
  assert.equal(at('2026-06-02T02:00+02:00', { ...night, dusk: '01:00', dawn: '05:00' }), '06-01T23:00 06-02T03:00');
  assert.equal(at('2026-06-02T21:00+02:00', { ...night, dusk: '20:00', dawn: '23:00' }), '06-01T18:00 06-01T21:00');
}

// `gaps` has for each key the times of the two readings around each of its gaps.
async function charts(url, told) {
  const { heldPoints, limitsOf, newTrack, readStep } = await load('tracks'),
    { gaps, pace_ms, end_ms } = JSON.parse(told),
    pixels = 1200,
    live = { site: 'logged', state: 'ok', last_ms: end_ms, silent_after_ms: 3 * pace_ms, values: [] };
  const ask = askFor(url, 'gappy');
  let checked = 0;
  for (const [key, own] of Object.entries(gaps))
    for (const days of [1, 7, 30, 90, 365])
      // A single chart and that of Compare, each for an import and for a device.
      for (const [step_ms, device] of [1, 2 ** Math.ceil(Math.log2((days * 864e5) / 200))].flatMap((step) => [[step], [step, live]])) {
        const period = { from_ms: end_ms - days * 864e5, to_ms: end_ms },
          track = newTrack('gappy', key, 'c', step_ms);
        while (await readStep([track], ask, period));
        const limits = limitsOf(track, device, period, end_ms, () => {}),
          points = heldPoints(track, period, limits),
          where = `${key} over ${days} days`;
        // A value stands for four of its usual steps.
        const isWide = ([from, to]) => from > period.from_ms && to - from > 5 * pace_ms + (2 * days * 864e5) / pixels;
        for (const [from, to] of own.filter(isWide)) {
          const last = points.findLast((point) => point.at_ms <= from),
            next = points[points.indexOf(last) + 1];
          assert.ok(!last.joins && last.until_ms < to, `${where}: a line crosses ${iso(from)} to ${iso(to)}`);
          assert.ok(to - next.at_ms < (days * 864e5) / pixels, `${where}: the line resumes before ${iso(to)}`);
          checked++;
        }
        for (const point of points.slice(0, -1).filter((one) => !one.joins))
          assert.ok(
            own.some(([from, to]) => from - (days * 864e5) / pixels <= point.until_ms && point.until_ms <= to),
            `${where}: the line breaks at ${iso(point.until_ms)}`,
          );
      }
  console.log(`${checked} gaps`);
  assert.ok(checked > 100, `only ${checked} gaps were wide enough`);
}

// Reads on from where `stored` has stopped, and prints the track.
async function follow(url, stored) {
  const { newTrack, readStep } = await load('tracks'),
    track = stored ? JSON.parse(stored) : newTrack('corrected', 'a/1', 'n');
  while (await readStep([track], askFor(url, 'corrected'), {}));
  console.log(JSON.stringify(track));
}

await { periods, charts, follow }[process.argv[2]](...process.argv.slice(3));
