// Mutes, in the same words on the overview, a building, a device and an alarm's card.
import { unmute } from './acts.js';
import { siteTime } from './site_time.js';
import { h, status } from './ui.js';
import { plainCondition } from './values.js';

/**
 * @typedef {{id?: string, site: string, alarm: string, alarms: boolean, caretaker: boolean, until_ms: number, by: string,
 *   why: string}} Mute
 */

/**
 * @param {Mute} mute
 * @param {unknown} place Its device or site, unless the page is about that.
 */
export function muteSentence(mute, place = '') {
  const ofSite = mute.caretaker ? 'All alarms but duress and forced doors' : mute.alarms ? 'All alarms' : 'Faults';
  return [
    mute.alarm ? `“${plainCondition(mute.alarm)}”` : ofSite,
    place && [' at ', place],
    ` ${mute.alarm ? 'is' : 'are'} muted until `,
    siteTime(mute.site, mute.until_ms),
    ` by ${mute.by}: ${mute.why}`,
  ];
}

/**
 * @param {Mute[]} mutes
 * @param {boolean | undefined} mayAct
 * @param {{reload: () => void}} context
 * @param {(mute: Mute) => unknown} placeOf
 */
export const muteList = (mutes, mayAct, context, placeOf = () => '') =>
  h(
    'ul',
    { class: 'mutes' },
    mutes.map((mute) =>
      h(
        'li',
        { 'data-key': mute.id },
        h('span', {}, muteSentence(mute, placeOf(mute))),
        mayAct && mute.caretaker && unmute(mute, context),
      ),
    ),
  );

export const mutedMark = () => status('warning', 'Muted');
