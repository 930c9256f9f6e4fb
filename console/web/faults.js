// The faults that `edgelog status` has now. The overview, the page of alerts and a building all list them so.
import { duration, h, status } from './ui.js';

/**
 * @typedef {{kind: string, class: keyof typeof classes, title: string, detail: string, remedy: string, link: string,
 *   since_ms?: number | null, causes?: number}} Fault
 * @typedef {{id: string, kind: string, name: string, state: string, reason: string}} Part
 */

export const classes = {
  danger: ['critical', 'Danger'],
  today: ['warning', 'Act today'],
  later: ['ok', 'Fix later'],
  record: ['ok', 'On record'],
};

/** @param {{class: keyof typeof classes}} one */
export const classMark = (one) => status(classes[one.class][0], classes[one.class][1]);

/** @param {string | undefined} text */
export const withCode = (text) => text?.split('`').map((part, i) => (i % 2 ? h('code', {}, part) : part));

/**
 * The flow knows of a dead service at once. The alert about its lag takes five minutes.
 * @param {{parts: Part[]} | undefined} flow
 * @returns {Fault[]}
 */
export const serviceFaults = (flow) =>
  (flow?.parts ?? [])
    .filter((part) => part.kind === 'service' && part.state === 'fault' && part.reason.startsWith('no consumer'))
    .map(({ id, name, reason }) => ({
      kind: id,
      class: 'today',
      title: `The service ${name} is not running`,
      detail: reason,
      remedy: 'Start it. `edgelog group delete` removes an unused group.',
      link: `#/flow?${new URLSearchParams({ text: name })}`,
    }));

/**
 * A remedy needs the server or its commands, so only operators get it.
 * @param {Fault[]} faults
 * @param {{now_ms: number, role?: string}} answer
 */
export function faultList(faults, { now_ms, role = '' }) {
  /** @param {Fault} fault */
  const item = (fault) =>
    h(
      'li',
      { 'data-key': fault.kind },
      classMark(fault),
      h(
        'p',
        {},
        h('a', { href: fault.link }, fault.title),
        ' ',
        h('span', { class: 'detail' }, withCode(fault.detail)),
        !['viewer', 'caretaker'].includes(role) && h('span', { class: 'remedy' }, withCode(fault.remedy)),
      ),
      h(
        'span',
        { class: 'since' },
        fault.since_ms && `${(fault.causes ?? 1) > 1 ? 'the oldest ' : ''}for ${duration(now_ms - fault.since_ms)}`,
      ),
    );
  return h('ul', { class: 'alerts', 'aria-label': 'Faults', hidden: !faults.length }, faults.map(item));
}
