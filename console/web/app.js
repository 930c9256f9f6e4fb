// Routing, refresh and theme. The address holds the complete state of a view, so links and bookmarks keep all filters.
import { get, lastSeen, notice, proof } from './api.js';
import { refreshDangers, setTitle, watchDangers } from './dangers.js';
import { siteName } from './names.js';
import { showNav } from './nav.js';
import { fixedPeriod, namedPeriod, periodChoices } from './period.js';
import { resume, signIn, signOut } from './signin.js';
import { unseen } from './site.js';
import { banner, useSources } from './sources.js';
import { announce, h, morph, showLoading, time, useLinkedZone, useZone, zoneName } from './ui.js';
import * as agents from './agents.js';
import * as alerts from './alerts.js';
import * as audit from './audit.js';
import * as devices from './devices.js';
import * as doors from './doors.js';
import * as flow from './flow.js';
import * as groups from './groups.js';
import * as lake from './lake.js';
import * as losses from './losses.js';
import * as overview from './overview.js';
import * as sites from './sites.js';
import * as topics from './topics.js';
import * as use from './use.js';
import { connectors, queries } from './jobs.js';

// Each view has load(route, api) and render(data, context), and may have title(data). If the data has `again_ms`, the next load comes that soon.
const views = {
  '': ['Overview', overview],
  alerts: ['Alerts', alerts],
  sites: ['Sites', sites],
  logbook: ['Logbook', doors],
  use: ['Use', use],
  agents: ['Agents', agents],
  devices: ['Devices', devices],
  losses: ['Losses', losses],
  flow: ['Flow', flow],
  topics: ['Topics', topics],
  groups: ['Groups', groups],
  connectors: ['Connectors', connectors],
  queries: ['Queries', queries],
  lake: ['Lake', lake],
  audit: ['Audit', audit],
};
const refreshMs = 3000;
const element = (id) => document.getElementById(id);
const main = element('main');
let current = null; // the route and data on screen
let request = null,
  timer = 0,
  paused = false,
  followedLink = false,
  loadedAt = 0;

function route() {
  const [path, query = ''] = location.hash.replace(/^#\/?/, '').split('?');
  const [view, name] = path.split('/').map((part) => new URLSearchParams(`n=${part}`).get('n')); // never throws
  const members = new URLSearchParams(query);
  if (history.state?.followsClock) for (const instant of ['from_ms', 'to_ms']) members.delete(instant);
  return { path, view: Object.hasOwn(views, view) ? view : '', name, query: Object.fromEntries(members) };
}

// The address gets the instants of a word such as "last night", so a copy of it shows the same night next week. The tab
// in which the word was chosen goes on following the clock.
function addInstants({ path, query }) {
  const instants = !fixedPeriod(query) && namedPeriod(query);
  if (!instants) return;
  const address = `#/${path}?${new URLSearchParams({ ...query, ...instants })}`;
  if (address !== location.hash) history.replaceState({ followsClock: true }, '', address);
}

// Changes the query in the address. Paging adds a history entry; filters replace the current one.
function set(changes, { push = false } = {}) {
  const { path, query } = route();
  const ended = periodChoices.some((name) => name in changes) && { from_ms: '', to_ms: '' };
  const next = new URLSearchParams(Object.entries({ ...query, ...ended, ...changes }).filter(([, value]) => value !== ''));
  // Days and hours must mean the same to whoever gets the link.
  if (!current?.data.zone && ['period', 'since', 'until', 'from', 'dusk', 'dawn'].some((name) => next.has(name)))
    next.set('tz', zoneName());
  history[push ? 'pushState' : 'replaceState'](null, '', `#/${path}${next.size ? `?${next}` : ''}`);
  request?.abort();
  clearTimeout(timer);
  showLoading(true);
  timer = setTimeout(show, document.activeElement.matches('input') ? 250 : 0);
}

// For what the user has asked for. The regular refresh shows no sign of loading.
function reload({ quietly = false } = {}) {
  if (!quietly) showLoading(true);
  show();
}

function draw() {
  if (!current) return;
  const { route, data } = current,
    [name, view] = views[route.view];
  if (!data.refusal) showUser(data);
  useZone(data.zone);
  useSources(data, current.failure ?? '');
  const page = view.render(data, { route, now: data.down?.log ? data.now_ms : data.updated_ms, set, redraw: draw, reload });
  page.dataset.key = route.path;
  if (main.childNodes.length === 1) morph(main.firstChild, page);
  else main.replaceChildren(page);
  element('zone').textContent = `Times are in ${zoneName()}.`;
  element('cluster').textContent = data.console;
  const open = route.view === '' && data.faults.length + data.alarm_count;
  const subject = ['sites', 'logbook', 'use'].includes(route.view) ? siteName(route.name) : (view.title?.(data) ?? route.name);
  setTitle(`${open ? `(${open}) ` : ''}${subject || name} · edgelog`);
}

let visitorRole = '';
const drawNav = () => showNav(route(), visitorRole, (view) => views[view][0]);

function showUser({ user = '', role = '' }) {
  element('user').textContent = user;
  document.body.dataset.role = role === 'caretaker' ? 'viewer' : role;
  document.body.classList.toggle('caretaker', role === 'caretaker');
  visitorRole = role;
  drawNav();
}

// Screen readers announce a problem when it changes, but not its growing age.
function report() {
  const data = current?.data,
    { problem, age } = data ? banner(Date.now() - loadedAt) : { problem: '', age: '' };
  if (element('problem').textContent !== problem) element('problem').textContent = problem;
  element('age').textContent = age;
  element('updated').textContent = data ? `${paused ? 'Paused at' : 'Updated'} ${time.second(data.updated_ms)}` : '';
  element('sign-out').hidden = !proof();
}

// Nothing that the last user has seen may stay in sight.
function showSignIn(answer) {
  showUser({});
  document.querySelector('dialog')?.close();
  setTitle('edgelog');
  signIn(main, answer, reload);
}

function showError(error, moved) {
  const title = error.answer?.waiting ? 'Still waiting' : (error.title ?? 'Cannot load this page');
  if (moved || error.status < 500) current = null;
  if (current) current.failure = error.message;
  else element('zone').textContent = '';
  if (error.answer?.only_audits) location.replace('#/audit');
  else if (error.status === 401) showSignIn(error.answer);
  else if (current) draw();
  else main.replaceChildren(h('div', {}, h('h1', {}, title), h('p', { class: 'lead' }, error.message)));
  report();
}

async function show() {
  clearTimeout(timer);
  request?.abort();
  request = new AbortController();
  const { signal } = request;
  const next = route(),
    [, view] = views[next.view],
    moved = current?.route.path !== next.path;
  drawNav();
  useLinkedZone(next.query.tz);
  let pauseMs = refreshMs;
  try {
    const data = await view.load(next, (path, query, headers) => get(path, query, signal, headers));
    if (signal.aborted) return;
    if (data.site_unknown && data.counts?.all === 0) throw unseen(next.query.site);
    const opensChart = followedLink && next.query.compare && next.query.compare !== current?.route.query.compare;
    followedLink = false;
    const focused = document.activeElement !== document.body;
    current = { route: next, data };
    loadedAt = Date.now();
    pauseMs = data.again_ms ?? refreshMs;
    showLoading(false);
    draw();
    addInstants(next);
    lastSeen.set(`${data.user} ${location.hash}`);
    report();
    if (data.role !== 'auditor') watchDangers();
    if (moved) scrollTo(0, 0);
    if (opensChart) document.querySelector('.compare')?.scrollIntoView();
    if (moved && focused) main.focus({ preventScroll: true });
  } catch (error) {
    if (error.status === 401 && (await resume(error.answer))) return show();
    if (signal.aborted) return;
    showLoading(false);
    if (error.status !== 401 && !error.answer?.only_audits) watchDangers();
    showError(error, moved);
    if (error.status === 401) return;
  }
  const searching = pauseMs === 0;
  if (!paused && (searching || !document.hidden)) timer = setTimeout(show, pauseMs);
}

element('skip').onclick = (event) => {
  // the address belongs to the views, so this link must not change it
  event.preventDefault();
  main.focus();
};
element('pause').onclick = (event) => {
  paused = !paused;
  event.target.textContent = paused ? 'Resume' : 'Pause';
  clearTimeout(timer);
  showLoading(false);
  if (paused) report();
  else reload();
};
element('sign-out').onclick = signOut;

// The theme follows the system until the user selects one.
const root = document.documentElement,
  systemDark = matchMedia('(prefers-color-scheme: dark)');
const theme = () => root.dataset.theme ?? (systemDark.matches ? 'dark' : 'light');
const otherTheme = () => (theme() === 'dark' ? 'light' : 'dark');
const nameTheme = () => (element('theme').textContent = otherTheme() === 'dark' ? 'Dark' : 'Light');
const chosen = new URLSearchParams(location.search).get('theme') ?? localStorage.getItem('edgelog.theme');
if (chosen) root.dataset.theme = chosen;
element('theme').onclick = () => {
  root.dataset.theme = otherTheme();
  localStorage.setItem('edgelog.theme', root.dataset.theme);
  nameTheme();
};
systemDark.onchange = nameTheme;
nameTheme();

addEventListener('hashchange', () => {
  followedLink = true;
  reload();
});
// The banner's requests go on in a paused tab, so they notice that its session has ended.
addEventListener('refused', () => current && show());
document.addEventListener('visibilitychange', () => {
  if (document.hidden) return;
  refreshDangers();
  if (!paused) show();
});
if (notice.get()) announce(notice.get());
notice.set('');
watchDangers();
show();
