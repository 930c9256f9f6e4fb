// Many sensors report only changes, so a chart holds each value until the next. This says where that ends.
import { follow } from './background.js';

const hourMs = 36e5;

// The times in which the site is known to have missed events of this topic.
export function outagesOf(site, topic, { from_ms, to_ms }, redraw) {
  if (!site) return [];
  const asked = { from_ms: Math.max(0, Math.floor((from_ms || 0) / hourMs) * hourMs), to_ms: to_ms < Date.now() ? to_ms : '' };
  const periods = follow(`outages ${site}`, `losses/${encodeURIComponent(site)}`, asked, redraw, 300_000).answer?.periods ?? [];
  return periods.filter((p) => p.state === 'unheard' || (p.state === 'lost' && [topic, ''].includes(p.subject)));
}

// Until when the device's last value stands.
export function heldUntil(d, now) {
  if (['ok', 'learning'].includes(d.state)) return now;
  return Math.min(now, d.last_ms + (d.state === 'silent' ? (d.silent_after_ms ?? 0) : 0));
}

// Gives each point `until_ms`, and `joins` if its value reaches the next one.
export const held = (points, outages, end_ms) =>
  points.map((point, i) => {
    const from = point.last_ms ?? point.at_ms,
      next = points[i + 1]?.at_ms ?? end_ms;
    const stop = outages
      .filter((outage) => outage.to_ms > from && outage.from_ms < next)
      .sort((a, b) => a.from_ms - b.from_ms)[0];
    return { ...point, until_ms: Math.max(point.at_ms, from, stop?.from_ms ?? next), joins: !stop };
  });
