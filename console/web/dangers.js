// The banner and the tab's title tell of each danger that nobody has taken or muted, whatever page is open.
// They have a request of their own, which goes on while the page is paused, hidden or failing.
import { get } from './api.js';
import { siteName } from './names.js';
import { count, h, morph } from './ui.js';
import { plainCondition } from './values.js';

const visibleMs = 3000,
  hiddenMs = 15_000;
let answer = null,
  named = {}, // the first danger with its device
  pageTitle = document.title,
  timer = 0,
  request = null;

function summary() {
  if (!answer?.matching) return '';
  const [{ id, title, site }] = answer.alarms,
    place = [named.id === id && named.device, site && siteName(site)].filter(Boolean).join(', ');
  const more = answer.matching > 1 ? `, and ${count(answer.matching - 1)} more` : '';
  return `${plainCondition(title)}${place && ` at ${place}`}${more}`;
}

function draw() {
  const text = summary(),
    site = answer?.alarms[0]?.site;
  const href = site && answer.matching === 1 ? `#/sites/${encodeURIComponent(site)}` : '#/alerts?show=open';
  const banner = text && h('a', { href, onclick: () => scrollTo(0, 0) }, h('b', {}, `Danger: ${text}.`), ' Nobody has taken it.');
  morph(document.getElementById('danger'), h('p', { id: 'danger', role: 'alert' }, banner));
  document.title = text ? `⚠ ${text} · ${pageTitle}` : pageTitle;
}

export function setTitle(title) {
  pageTitle = title;
  draw();
}

// Asks now, and then regularly. Only a refusal ends that: while the console does not answer, the banner stays.
export async function refreshDangers() {
  clearTimeout(timer);
  request?.abort();
  request = new AbortController();
  const { signal } = request;
  try {
    answer = await get('alarms', { untaken_dangers: 1, limit: 1 }, signal);
  } catch (error) {
    if (signal.aborted) return;
    if (error.status === 401) dispatchEvent(new Event('refused'));
    if ([401, 403].includes(error.status)) return stop();
  }
  draw();
  timer = setTimeout(refreshDangers, document.hidden ? hiddenMs : visibleMs);
  nameDevice();
}

// A device's name needs the right to read events, and the audit trail. The banner must wait for neither.
async function nameDevice() {
  const id = answer?.alarms[0]?.id;
  if (!id || named.id === id) return;
  named = { id };
  const more = await get('alarms', { untaken_dangers: 1, limit: 1, values: 1 }).catch(() => null);
  if (named.id === id && more?.alarms[0]?.id === id) named = more.alarms[0];
  draw();
}

function stop() {
  answer = null;
  named = {};
  request = null;
  draw();
}

export function watchDangers() {
  if (!request) refreshDangers();
}
