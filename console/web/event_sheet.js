// A topic's events as a CSV file, which the console makes in steps.
import { count, plural } from './ui.js';

const bytesMax = 200e6;

/**
 * A step that meets a new field returns other columns, and the file begins again with them.
 * @type {(topic: string, filter: object) => (api: import('./sheet.js').Api, tell: (text: string) => void) => Promise<string[]>}
 */
export const fetchSheet = (topic, filter) => async (api, tell) => {
  /** @type {string[]} */
  let parts = [];
  /** @type {Record<string, unknown>} */
  let known = {};
  let events = 0,
    bytes = 0,
    cursor = '';
  for (;;) {
    const step = await api(`topics/${encodeURIComponent(topic)}/csv`, { ...filter, ...known, cursor });
    const grown = parts.length > 0 && step.header !== parts[0];
    const { columns, other, device_time, uncertain } = step;
    known = { columns, other, device_time, uncertain, until: known.until ?? step.end };
    if (grown) [parts, events, bytes, cursor] = [[], 0, 0, ''];
    if (grown) continue;
    parts.push(...(parts.length ? [] : [step.header]), step.csv);
    cursor = step.next;
    if (!cursor) return parts;
    bytes += step.csv.length;
    if (bytes > bytesMax)
      throw new Error('This is too much for a browser. Choose a shorter period, or run: edgelog consume --csv');
    events += step.events;
    tell(`${plural(events, 'event')} so far${step.scanned ? `, ${count(step.remaining)} to scan` : ''}`);
  }
};
