// The periods that an answer lacks, because retention has deleted them or the lake cannot give them. Pages show the rest.
import { h, status } from './ui.js';

/** @typedef {{from_ms: number | null, to_ms: number, kind: string, text: string}} MissingPeriod */

/**
 * Adds those of one more step of a search. Each step repeats what it has met, so only a new kind counts.
 * @param {MissingPeriod[] | undefined} known
 * @param {{missing?: MissingPeriod, missing_periods?: MissingPeriod[]}} answer
 */
export function withMissing(known = [], { missing, missing_periods = missing ? [missing] : [] }) {
  return [...known, ...missing_periods.filter(({ kind }) => !known.some((period) => period.kind === kind))];
}

/** @param {MissingPeriod[] | undefined} periods */
export const missingNotes = (periods = []) =>
  h(
    'div',
    { role: 'status' },
    [...new Set(periods.map(({ text }) => text))].map((text) => h('p', {}, status('warning', text))),
  );
