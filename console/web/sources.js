// What a page may claim. "None" and "OK" are claims too, so each goes through here, with the sources that it rests on.
import { duration, status } from './ui.js';

/**
 * @typedef {'watcher' | 'workers'} Source Everything rests on the log, so that is never named.
 * @typedef {{now_ms: number, updated_ms: number, watched_ms?: number | null, unreadable: string[],
 *   down?: {log?: string, watcher?: string, workers?: string}}} Answer
 */

const staleMs = 75_000;
/** @type {Answer} */
let present = { now_ms: 0, updated_ms: 0, unreadable: [] };
let failure = '';

/**
 * Call it before a page is drawn.
 * @param {Answer} answer
 * @param {string} why Why there is no newer answer, if there is none.
 */
export function useSources(answer, why) {
  present = answer;
  failure = why;
}

const logDoubt = () =>
  failure || present.down?.log || (present.now_ms - present.updated_ms > staleMs ? 'The log answers slowly.' : '');
const partDoubt = () => (present.unreadable.length ? `Some figures are missing or old (${present.unreadable[0]}).` : '');

/** @param {Source} source */
const sourceDoubt = (source) =>
  present.down?.[source] ??
  (source === 'watcher' && present.watched_ms === null ? 'No watcher has run yet, so no alarm is raised.' : '');

/** @param {Source[]} sources */
export const isDown = (...sources) => Boolean(logDoubt() || sources.some(sourceDoubt));

/**
 * Why an empty list proves nothing now; empty if it does.
 * @param {Source[]} sources
 */
export const doubtOf = (...sources) => logDoubt() || sources.map(sourceDoubt).find(Boolean) || partDoubt();

/**
 * The text for an empty list.
 * @param {unknown} text
 * @param {Source[]} sources
 */
export const none = (text, ...sources) => (doubtOf(...sources) ? `Not known now. ${doubtOf(...sources)}` : text);

/**
 * The state of a row. A problem that was known stays on the page, and good news does not.
 * @param {string} level
 * @param {unknown} text
 * @param {Source[]} sources
 */
export const stateMark = (level, text, ...sources) =>
  level === 'ok' && isDown(...sources) ? status('warning', 'Not known') : status(level, text);

/**
 * The banner of every page.
 * @param {number} shownMs How long the answer has been on the page.
 */
export function banner(shownMs) {
  const { down, now_ms, updated_ms, watched_ms } = present;
  if (!logDoubt() && down?.watcher)
    return { problem: down.watcher, age: `It was last heard ${duration(now_ms - (watched_ms ?? now_ms) + shownMs)} ago.` };
  const problem = logDoubt() || partDoubt();
  return { problem, age: problem && `These figures are ${duration(now_ms - updated_ms + shownMs)} old.` };
}
