// On a page about several sites, what happened at one of them still has the time that its own pages show.
import { siteZone } from './names.js';
import { h, inZone, time, zoneName } from './ui.js';

/**
 * @param {string} site
 * @param {number} ms
 * @param {(ms: number) => string} format
 */
export function siteTime(site, ms, format = time.date) {
  const zone = siteZone(site) || zoneName(),
    isOwn = zone === zoneName();
  return inZone(zone, () => h('span', { title: time.full(ms) }, format(ms), !isOwn && ` ${time.zone(ms)}`));
}
