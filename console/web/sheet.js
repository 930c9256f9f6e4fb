// Any list as a CSV file. It follows common/csv, which writes the files that the console makes itself.
import { downloadWithTimes, separator } from './download.js';
import { h, plural, zoneOffset } from './ui.js';

/**
 * @typedef {Record<string, unknown>} Row
 * @typedef {(path: string, query: object) => Promise<any>} Api
 */

const rowsMax = 100_000,
  earliestMs = 1e11; // A smaller number of milliseconds is a duration.

/** @param {number} ms */
const localTime = (ms) => new Date(ms - zoneOffset(ms)).toISOString().slice(0, 19).replace('T', ' ');

/**
 * Labels get a column each. Lists of texts are joined, and deeper members left out.
 * @param {Row} row
 * @returns {Map<string, unknown>}
 */
function cellsOf({ labels, ...row }) {
  const cells = new Map();
  for (const [name, value] of Object.entries(row)) {
    if (value === null || value === undefined) continue;
    if (name.endsWith('_ms') && Number(value) > earliestMs) cells.set(name.slice(0, -3), localTime(Number(value)));
    else if (typeof value !== 'object') cells.set(name, value);
    else if (Array.isArray(value) && typeof value[0] === 'string') cells.set(name, value.join(', '));
  }
  for (const [name, value] of Object.entries(labels ?? {})) cells.set(`label_${name}`, value);
  return cells;
}

/**
 * A spreadsheet would run a text that begins like a formula.
 * @param {unknown} value
 */
function cell(value = '') {
  if (typeof value === 'number') return String(value).replace('.', separator === ';' ? ',' : '.');
  const text = String(value).replace(/^(?=\s*[=+\-@]|[\t\r])/, "'");
  return /[",;\r\n\t]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** @param {Row[]} rows */
export function sheetOf(rows) {
  const all = rows.map(cellsOf),
    names = [...new Set(all.flatMap((cells) => [...cells.keys()]))];
  const lines = [names, ...all.map((cells) => names.map((name) => cells.get(name)))];
  return ['\ufeff', ...lines.map((line) => `${line.map(cell).join(separator)}\r\n`)];
}

/**
 * A button for all pages of a list.
 * @param {string} name
 * @param {(api: Api, page: {cursor: unknown, limit: number}) => Promise<{rows: Row[], next: unknown}>} readPage
 * @param {() => void} redraw
 * @param {(a: any, b: any) => number} [order] Of the whole file, if the pages do not come in it.
 */
export function listDownload(name, readPage, redraw, order) {
  /** @type {(api: Api, tell: (text: string) => void) => Promise<string[]>} */
  const fetchParts = async (api, tell) => {
    /** @type {Row[]} */
    const all = [];
    for (let cursor; cursor !== null;) {
      const { rows, next } = await readPage(api, { cursor, limit: 500 });
      all.push(...rows);
      if (all.length > rowsMax) throw new Error(`A download holds at most ${plural(rowsMax, 'row')}. Narrow the list.`);
      tell(`${plural(all.length, 'row')} so far`);
      cursor = next;
    }
    return sheetOf(order ? all.sort(order) : all);
  };
  return downloadWithTimes(name, fetchParts, redraw);
}

/**
 * A line with a button for a table that one answer has whole.
 * @type {(name: string, path: string, rowsOf: (answer: any) => Row[], redraw: () => void) => HTMLElement}
 */
export const rowsDownload = (name, path, rowsOf, redraw) =>
  h(
    'p',
    { class: 'pages' },
    listDownload(name, async (api) => ({ rows: rowsOf(await api(path, {})), next: null }), redraw),
  );
