// Devices: the list of all, the table on a site's page, and one device with its chart and its events.
import * as acts from './acts.js';
import * as detectors from './detectors.js';
import { download } from './download.js';
import * as entries from './entries.js';
import { listBody } from './list.js';
import * as sent from './sent.js';
import * as series from './series.js';
import { ago, commands, duration, facts, h, link, status, useZone, word } from './ui.js';
import { chartable, deviceTitle, fieldOf, isMinor, plainCondition, shown } from './values.js';

const valuesMax = 6, alarmFields = ['smoke', 'gas', 'carbon_monoxide', 'water_leak', 'tamper'];
const states = { ok: ['ok', 'OK'], learning: ['ok', 'Learning'], site_away: ['ok', 'Site away'], site_silent: ['warning', 'Site silent'], silent: ['warning', 'Silent'], offline: ['warning', 'Offline'] };
const meanings = {
  learning: 'Its rhythm is known after a day and ten events. Until then it may be quiet for at least a day.',
  site_away: 'Its site is offline, behind or cannot hear its devices, so nothing is known about it now.',
  site_silent: 'All devices of its site fell silent together. Check their hub.',
  offline: 'Its hub, or its own last will, says that it is not connected.',
  silent: 'It has been quiet for longer than its rhythm allows, while its site was delivering.' };
const state = (d) => (d.alarms.length ? status('critical', [...new Set(d.alarms.map((a) => plainCondition(a.title)))].join(', ')) : status(...states[d.state]));
export { state as deviceState };
const limit = (d) => (d.exempt ? 'Exempt' : d.silent_after_ms && duration(d.silent_after_ms));
function battery(d) {
  const percent = d.battery_percent === null ? '' : `${d.battery_percent} %`;
  return d.battery_low ? status('warning', percent ? `Low, ${percent}` : 'Low') : percent;
}

// The value that has raised one of the device's open alarms.
export const alarming = (d, v) => (v.value === true && alarmFields.includes(v.field))
  || (d.alarms.length > 0 && (v.field === 'event' || d.detectors.some((one) => one.state === 'on' && [v.field, v.name].includes(one.field))));
const ordered = (d) => d.values.toSorted((a, b) => alarming(d, b) - alarming(d, a) || isMinor(a) - isMinor(b));

function reading(d, v) {
  const title = v.name.slice(0, -v.field.length).replaceAll('/', ' ') + fieldOf(v.field).title;
  const text = shown(v.field, v.value, v.text).slice(0, 60);
  const parts = [h('span', { class: 'muted' }, title), ' ', alarming(d, v) ? status('critical', text) : text];
  return h('li', {}, chartable(v.value) ? link('devices', d.key, parts, { tab: 'chart', field: v.name }) : parts);
}

function readings(d) {
  const main = ordered(d).filter((v) => alarming(d, v) || !isMinor(v)), first = (main.length ? main : d.values).slice(0, valuesMax);
  return first.length > 0 && h('ul', { class: 'readings' }, first.map((v) => reading(d, v)));
}

const filters = { all: 'All', attention: 'Problems', silent: 'Silent', battery: 'Low battery', detectors: 'Detectors', learning: 'Learning', site_silent: 'Site silent', site_away: 'Site away' };
const columns = (now, ofOneSite) => [
  { id: 'name', name: 'Device', sort: true, narrow: 'main', cell: (d) => [link('devices', d.key, ofOneSite || d.given_name ? deviceTitle(d) : d.key), (d.given_name || d.room) && h('span', { class: 'muted' }, ' ', [d.room, d.given_name && (ofOneSite ? d.name : d.key)].filter(Boolean).join(' · '))] },
  { id: 'urgency', name: 'State', sort: true, descending: true, narrow: 'side', cell: state },
  { name: 'Latest values', narrow: 'wide', cell: readings },
  { id: 'battery', name: 'Battery', num: true, sort: true, ascending: true, cell: battery },
  { id: 'seen', name: 'Last event', num: true, sort: true, cell: (d) => ago(d.last_ms, now) },
  { name: 'Silent after', num: true, cell: limit }];

const selection = ({ show, text, sort = '-urgency' }, site) => ({ show, text, sort, site });

export async function loadList(query, site, api) {
  const wanted = selection(query, site);
  return { ...await api('devices', { ...wanted, cursor: query.cursor, values: 1 }), sort: wanted.sort };
}

// Filters that would show nothing are left out, unless they are the usual ones.
export function deviceTable(data, context, site) {
  const { route: { query }, redraw } = context;
  const useful = Object.entries(filters).filter(([id], i) => i < 5 || data.counts[id] > 0 || id === query.show);
  const none = data.watched ? 'No device has sent an event yet.' : ['Devices are listed by ', h('code', {}, 'edgelog watch'), ', which has not run yet.'];
  const fetchSheet = async (api) => [(await api('devices/csv', selection(query, site))).csv];
  const trouble = data.trouble || (data.values_error && `Some values are missing: ${data.values_error}`);
  return h('div', {},
    h('p', { class: 'lead', role: 'status' }, trouble && status('warning', trouble)),
    listBody(data, context, { title: 'Devices', rows: data.devices, filters: Object.fromEntries(useful), key: (d) => d.key, none,
      columns: (query.show === 'detectors' ? detectors.columns : columns)(data.now_ms, site, state), more: download(site ? `devices-${site}` : 'devices', fetchSheet, redraw) }),
    detectors.idleRules(data));
}

const tabs = new Map([['chart', ['Chart', series]], ['table', ['Events', entries]], ['commands', ['Commands', sent]]]);

export async function load(route, api) {
  if (!route.name) return loadList(route.query, route.query.site, api);
  const data = await api('devices', { key: route.name, values: 1 }), [device] = data.devices;
  if (!device) throw Object.assign(new Error(data.trouble || `"${route.name}" is not among the devices.`), { status: 404 });
  useZone(data.zone);
  const numbers = ordered(device).filter((v) => chartable(v.value));
  const isDoor = device.values.some((v) => v.field === 'event') || numbers.every(isMinor);
  const tab = tabs.has(route.query.tab) ? route.query.tab : isDoor ? 'table' : 'chart';
  const value = numbers.find((v) => v.name === route.query.field) ?? numbers[0];
  // A device may send under several keys, and a chart or table shows one of them.
  const source = tab === 'chart' ? value : device.values.findLast((v) => v.field === 'event' && [device.key, v.key].includes(route.name));
  const topic = source?.topic ?? device.topic;
  const part = (name, query) => api(`topics/${encodeURIComponent(topic)}/${name}`, query);
  const failed = (error) => ({ failure: error.message, again_ms: error.status === 429 ? 300 : undefined });
  const query = tab === 'chart' ? { ...route.query, field: value && [undefined, value.name].includes(route.query.field) ? value.field : route.query.field } : route.query;
  const loading = tab === 'commands' ? sent.load(api, device.key) : tabs.get(tab)[1].load({ name: topic, query }, part, source?.key ?? device.last_key);
  const loaded = await loading.catch(failed);
  return { ...data, ...loaded, device, tab, name: topic, more_fields: numbers.map((v) => v.name), chosen_field: route.query.field ?? value?.name };
}

function details(data, context) {
  const d = data.device, tab = ([id, [name]]) => Object.assign(link('devices', d.key, name, { tab: id }), { ariaCurrent: id === data.tab ? 'page' : null });
  return h('div', {},
    h('p', { class: 'up' }, h('a', { href: '#/devices' }, 'Devices'), ' / ', link('sites', d.site), d.room && ` / ${d.room}`),
    h('h1', {}, deviceTitle(d)),
    h('p', { class: 'lead' }, (d.state !== 'learning' || d.alarms.length > 0) && state(d), d.state !== 'learning' && meanings[d.state] && `. ${meanings[d.state]}`, d.silent_keys.length > 0 && ` Nothing comes from ${d.silent_keys.join(', ')}.`),
    h('ul', { class: 'readings large', 'aria-label': 'Latest values' }, ordered(d).map((v) => reading(d, v))),
    h('p', { class: 'buttons' }, data.acts && [acts.name(d, data.rooms, context), acts.limit(d, context), acts.muteDevice(d, context)]),
    h('ul', { class: 'mutes', 'aria-label': 'Limits' }, data.limits.map((rule) => h('li', { 'data-key': rule.id },
      h('span', {}, `Limit: ${plainCondition(rule.condition)}, set by ${rule.by}`), data.acts && acts.removeLimit(d, rule, context)))),
    facts([['Last event', ago(d.last_ms, data.now_ms)], limit(d) && ['Silent after', limit(d)], battery(d) && ['Battery', battery(d)],
      deviceTitle(d) !== d.name && ['Key', d.key], ['Topic', link('topics', data.name)], ['State as of', ago(d.row_ms, data.now_ms)]]),
    h('nav', { class: 'tabs', 'aria-label': 'Device' }, [...tabs].filter(([id]) => id !== 'commands' || data.has_commands).map(tab)),
    h('div', { 'data-key': data.tab }, tabs.get(data.tab)[1].render(data, context)),
    h('p', { class: 'pages' }, d.state === 'learning' && `This device is new. ${meanings.learning}`),
    commands(`edgelog consume ${data.name} --key ${word(d.key)} --last 10`, `edgelog device set ${word(d.key)} --interval 10m`, `edgelog device forget ${word(d.key)}`));
}

export const render = (data, context) => (context.route.name ? details(data, context)
  : h('div', {}, h('h1', {}, context.route.query.site ? `Devices of ${context.route.query.site}` : 'Devices'), deviceTable(data, context, context.route.query.site)));
