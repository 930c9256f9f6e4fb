// A button that saves a CSV file. The token travels in a header, so the page fetches the text and then offers it.
import { get } from './api.js';
import { h, status, zoneName } from './ui.js';

let job = null; // the download that runs, or the last one that failed
addEventListener('hashchange', () => {
  job?.stop.abort();
  job = null;
});

// Spreadsheets expect semicolons wherever the decimal mark is a comma.
export const separator = (1.5).toLocaleString().includes(',') ? ';' : ',';

function save(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: 'text/csv;charset=utf-8' }));
  h('a', { href, download: `${name.replace(/[^\p{L}\p{N}._-]+/gu, '-')}.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

// `fetchParts(api, tell)` returns the pieces of the file, and may tell its progress. If an answer names a missing
// period, the page and the file's name say so.
export function download(name, fetchParts, redraw) {
  const onclick = async () => {
    if (job?.running) return job.stop.abort();
    const mine = { running: true, stop: new AbortController(), text: 'Preparing the file' };
    job = mine;
    const format = { zone: zoneName(), separator, partial: true, download: 1 };
    const tell = (text) => {
      mine.text = text;
      redraw();
    };
    const api = (path, query, headers) =>
      get(path, { ...query, ...format }, mine.stop.signal, headers)
        .catch(async (error) => {
          if (error.answer?.waiting) tell(error.message);
          else if (error.status !== 429) throw error;
          await new Promise((resume) => setTimeout(resume, 300));
          return api(path, query, headers);
        })
        .then((answer) => {
          mine.missing ||= answer.missing?.text ?? answer.missing ?? answer.down?.log;
          return answer;
        });
    redraw();
    try {
      const parts = await fetchParts(api, tell);
      save(mine.missing ? `${name}-incomplete` : name, parts);
    } catch (error) {
      mine.error = !mine.stop.signal.aborted && error.message;
    }
    mine.running = false;
    if (job === mine) redraw();
  };
  const outcome = job?.error ? status('critical', job.error) : job?.missing && status('warning', job.missing);
  return h(
    'span',
    { class: 'download' },
    h('span', { role: 'status' }, job?.running ? job.text : outcome),
    h('button', { type: 'button', class: 'quiet', name: 'download', onclick }, job?.running ? 'Cancel' : 'Download CSV'),
  );
}

// A file's times have no zone, since spreadsheets would take them for text. So its name has.
export const downloadWithTimes = (name, fetchParts, redraw) => download(`${name}-${zoneName()}`, fetchParts, redraw);
