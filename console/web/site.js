// What the pages about one site share: the building's own, its logbook and its use.
import { siteName } from './names.js';
import { label } from './ui.js';

/** @typedef {{name: string, labels: Record<string, string>, watched: boolean, state: string, serving: {problems: string[]}[]}} Site */

/** @param {string} site */
export const unseen = (site) =>
  Object.assign(
    new Error(
      `Either “${site}” is not one of its sites, or there is no such site. Alarms may be open there. ` +
        'Ask your operator for access.',
    ),
    { status: 404, title: 'This login cannot see that site' },
  );

/** @type {(name: string, api: (path: string) => Promise<Site>) => Promise<Site>} */
export const loadSite = (name, api) =>
  api(`sites/${encodeURIComponent(name)}`).catch((error) => Promise.reject(error.status === 404 ? unseen(name) : error));

/** @param {Site} s */
export const siteTitle = (s) => siteName(s.name, s.labels);

/**
 * Silence must not pass for good news.
 * @param {Site} s
 */
export function doubt(s) {
  if (!s.watched) return 'Alarms are not watched now. Tell your operator.';
  if (s.state !== 'online' && s.state !== 'closed')
    return `Its link is not working as it should (${label(s.state).toLowerCase()}), so alarms and values may be late.`;
  return s.serving.some((a) => a.problems.length) && 'Its agent reports a problem, so alarms and values may be missing.';
}

export const doorQuestions = {
  entries: 'Who entered or was refused?',
  open: 'Which door stood open?',
  forced: 'Which door was forced?',
  night: 'What happened at night?',
};
