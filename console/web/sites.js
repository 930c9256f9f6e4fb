// The buildings, and the page of one for the person who looks after it: alarms, use, rooms, a chart, and last the agents.
import * as acts from './acts.js';
import { alarmList, labelText, loadAlarms } from './alerts.js';
import { follow } from './background.js';
import * as compare from './compare.js';
import * as coverage from './coverage.js';
import { alarming, alarmMark, deviceState, valueAge } from './device_state.js';
import { faultList, withCode } from './faults.js';
import { list, loader } from './list.js';
import * as meters from './meters.js';
import * as temperatures from './rooms.js';
import * as thermometers from './thermometers.js';
import { mutedMark, muteList } from './mutes.js';
import { doorQuestions, doubt, loadSite, siteTitle } from './site.js';
import { doubtOf, none, stateMark } from './sources.js';
import { ago, commands, count, h, heading, label, link, number, plural, section, status, table, word } from './ui.js';
import { devicePlace, deviceTitle, isDoor, isMinor, plainTitle, presentValues, shown } from './values.js';

const devicesMax = 500,
  valuesMax = 3;
const leading = [
  'temperature_c',
  'humidity_percent',
  'co2_ppm',
  'smoke',
  'gas',
  'carbon_monoxide',
  'water_leak',
  'open',
  'event',
  'power_w',
];

const byName = { by_display_name: 1 };
const isByUse = (sort) => ['use', '-use'].includes(sort);

// A token that may not read events leaves the rest of the page standing.
export async function load(route, api) {
  if (!route.name && isByUse(route.query.sort)) {
    const ranked = await api('use', { ...route.query, ...byName });
    return { ...ranked, sort: route.query.sort, again_ms: ranked.remaining ? 0 : undefined };
  }
  if (!route.name) return loader('-urgency')({ ...route, query: { ...route.query, ...byName } }, api);
  const data = await loadSite(route.name, api).catch(async (error) => {
    // An alarm may name a site that is not recorded.
    const site = { site: route.name },
      named = error.status === 404 && (await api('alerts', site)).matching > 0;
    if (named) location.replace(`#/alerts?${new URLSearchParams(site)}`);
    throw error;
  });
  const open = data.alarms > 0 ? await loadAlarms(api, { site: data.name, limit: 100 }) : { matching: 0 };
  const listed = await api('devices', { site: data.name, sort: '-urgency', values: 1, limit: devicesMax }).catch((error) => ({
    devices: [],
    trouble: error.message,
  }));
  return { ...data, open, listed };
}

const states = {
  online: ['ok', 'Online'],
  closed: ['ok', 'Closed'],
  invited: ['ok', 'Not connected yet'],
  blocked: ['critical', 'Blocked'],
  log_full: ['critical', 'Log full'],
};
const hasNoAgent = (s) => s.state === 'closed' && s.former_agents?.length === 0;
const state = (s) => (hasNoAgent(s) ? status('ok', 'No agent') : stateMark(...(states[s.state] ?? ['warning', label(s.state)])));
// Why a site is among the problems.
const siteState = (s) => [
  state(s),
  s.away_since_ms && h('span', { class: 'muted' }, ' heard ', ago(s.away_since_ms, Date.now())),
  s.troubled && h('div', {}, status('warning', 'Trouble')),
  s.gaps > 0 && h('div', {}, status('critical', s.lost ? `${plural(s.lost, 'event')} lost` : 'Events lost')),
  s.muted_until_ms && h('div', {}, mutedMark()),
];
const deviceProblems = (s) =>
  [s.silent_devices > 0 && `${count(s.silent_devices)} silent`, s.low_batteries > 0 && `${count(s.low_batteries)} low on battery`]
    .filter(Boolean)
    .join(', ');

// What its title leaves out. Commands and keys need the site's own name.
function otherLabels(s) {
  const titleLabel = ['name', 'address'].find((name) => s.labels[name]);
  return [labelText({ ...s.labels, [titleLabel]: '' }), titleLabel && `Site ${s.name}`].filter(Boolean).join(' · ');
}

const columns = [
  { id: 'name', name: 'Site', sort: true, narrow: 'main', cell: (s) => link('sites', s.name, siteTitle(s)) },
  { name: 'Labels', narrow: 'wide', cell: otherLabels },
  {
    name: 'Alarms',
    cell: (s) =>
      s.alarms > 0 &&
      (s.dangers?.length
        ? h('b', {}, status('critical', `Danger: ${s.dangers.join(', ')}`))
        : status('warning', plural(s.alarms, 'alarm'))),
  },
  {
    name: 'Devices',
    cell: (s) =>
      deviceProblems(s)
        ? status('warning', deviceProblems(s))
        : s.devices !== null && stateMark('ok', count(s.devices), 'watcher'),
  },
  { id: 'urgency', name: 'State', sort: true, descending: true, narrow: 'side', cell: siteState },
  { name: 'Agents', narrow: 'hide', cell: (s) => s.agents.map((name, i) => [i > 0 && ', ', link('agents', name)]) },
];

// What alarms comes first, then what people ask of a room, then other measurements.
function mainValues(d) {
  const rank = (v) =>
    alarming(d, v)
      ? -1
      : leading.includes(v.field)
        ? leading.indexOf(v.field)
        : leading.length + (typeof v.value === 'number' ? 0 : 1);
  const main = presentValues(d).filter((v) => alarming(d, v) || (!isMinor(v) && v.value !== null));
  return main.toSorted((a, b) => rank(a) - rank(b)).slice(0, valuesMax);
}

const isProblem = (d) =>
  d.alarms.length > 0 ||
  d.battery_low ||
  d.values.some((v) => v.missing || v.beyond) ||
  ['silent', 'offline', 'site_silent'].includes(d.state);

function device(d, now, withRoom) {
  const value = (v) => {
    const text = shown(v.field, v.value, v.text).slice(0, 40);
    // A happening without its time would read as the door's present state.
    const when = v.time_uncertain ? 'time uncertain' : ago(v.event_ms, now);
    const title = v.field === 'event' ? ['Last event, ', when] : [plainTitle(v), valueAge(d, v, now)];
    return h('li', {}, h('span', { class: 'muted' }, title), alarming(d, v) ? alarmMark(d, v, text) : h('b', {}, text));
  };
  const old = !['ok', 'learning'].includes(d.state);
  return h(
    'li',
    { 'data-key': d.key },
    h(
      'p',
      {},
      link('devices', d.key, deviceTitle(d)),
      withRoom && d.room && h('span', { class: 'muted' }, d.room),
      (old || d.alarms.length > 0 || d.values.some((v) => v.beyond) || d.mutes.length > 0) && deviceState(d),
      d.battery_low && status('warning', d.battery_percent === null ? 'Low battery' : `Battery ${number(d.battery_percent)} %`),
      old && h('span', { class: 'muted' }, ago(d.last_ms, now)),
    ),
    h('ul', { class: 'figures' }, mainValues(d).map(value)),
  );
}

function rooms({ devices, matching, watched }, site, now) {
  const others = devices
    .filter((one) => !temperatures.isOnlyClimate(one))
    .sort((a, b) => temperatures.byText(deviceTitle(a), deviceTitle(b)));
  return [
    h(
      'div',
      { class: 'rooms' },
      temperatures
        .byRoom(others, (d) => d.room)
        .map(([room, own]) =>
          h(
            'div',
            { class: room ? 'room' : 'room unplaced', 'data-key': room },
            h('h3', {}, room || 'Not in a room yet'),
            h(
              'ul',
              {},
              own.map((d) => device(d, now)),
            ),
          ),
        ),
    ),
    h(
      'p',
      { class: 'pages' },
      matching === 0 && (watched ? none('No device has sent an event yet.', 'watcher') : 'Devices are not watched yet.'),
      matching > devices.length && `These are ${count(devices.length)} of ${count(matching)} devices.`,
      matching > 0 && h('a', { href: `#/devices?${new URLSearchParams({ site })}` }, 'All devices as a table'),
    ),
  ];
}

function mutedDevice(mute, devices) {
  const d = mute.alarm && devices.find((one) => one.mutes.some(({ id }) => id === mute.id));
  return d ? link('devices', d.key, devicePlace(d)) : mute.alarm && 'a device that is not listed here';
}

const agents = (s) =>
  table({
    caption: 'Agents',
    rows: s.serving,
    key: (a) => a.name,
    empty: 'No agent of this site has connected.',
    columns: [
      { name: 'Agent', narrow: 'main', cell: (a) => link('agents', a.name) },
      { name: 'State', narrow: 'side', cell: state },
      { name: 'Problem', narrow: 'wide', cell: (a) => withCode([a.reason, a.claim, ...a.problems].filter(Boolean).join('; ')) },
      { name: 'Last seen', num: true, cell: (a) => ago(a.last_seen_ms, s.now_ms) },
      { name: 'Backlog', num: true, cell: (a) => count(a.backlog) },
      { name: 'Version', cell: (a) => a.software },
    ],
  });

const doors = (site) =>
  section(
    'Doors',
    h(
      'ul',
      { class: 'questions' },
      Object.entries(doorQuestions).map(([show, text]) => h('li', {}, link('logbook', site, text, { show }))),
    ),
  );

function building(s, context) {
  const { devices, trouble, values_error } = s.listed,
    problems = devices.filter(isProblem);
  return h(
    'div',
    { class: 'building' },
    heading('sites', 'Sites', siteTitle(s)),
    h('p', { class: 'lead' }, otherLabels(s)),
    h(
      'ul',
      { class: 'troubles' },
      [
        doubt(s),
        !s.down.watcher && trouble,
        values_error && `Some values are missing: ${values_error}`,
        ...s.claimed_by.map((name) => `The agent ${name} reports this site without serving it.`),
      ].map((line) => line && h('li', {}, line)),
    ),
    section(
      s.open.matching
        ? plural(s.open.matching, 'open alarm')
        : doubtOf('watcher')
          ? 'Alarms are not known now'
          : 'No open alarms',
      h('div', {}, alarmList(s.open, context, s.name, devices)),
      muteList(s.mutes, s.acts, context, (mute) => mutedDevice(mute, devices)),
      faultList(s.faults, s),
      h(
        'p',
        { class: 'buttons' },
        s.acts && acts.muteSite(s.name, context),
        h('a', { href: `#/alerts?${new URLSearchParams({ site: s.name })}` }, 'History'),
      ),
    ),
    h('div', {}, temperatures.coldRooms(s.listed, s.now_ms)),
    h('div', {}, (devices.some(isDoor) || s.listed.matching > devices.length) && doors(s.name)),
    h(
      'div',
      {},
      problems.length > 0 &&
        section(
          'Problems',
          h(
            'div',
            { class: 'room' },
            h(
              'ul',
              {},
              problems.map((d) => device(d, s.now_ms, true)),
            ),
          ),
        ),
    ),
    h('div', {}, meters.render(s.name, devices, context)),
    h('div', {}, thermometers.render(s.name, devices, context)),
    h(
      'div',
      {},
      (devices.length > 0 || !hasNoAgent(s)) && [
        section(
          'Rooms',
          h('div', {}, temperatures.render(s.name, s.listed, s.now_ms, context)),
          rooms(s.listed, s.name, s.now_ms),
        ),
        section('Compare', compare.render(s.listed, context)),
        section('Is it all there?', coverage.render(s, context)),
      ],
    ),
    section('Connection', agents(s)),
    commands(`edgelog site describe ${word(s.name)}`, `edgelog audit --site ${word(s.name)} --from 7d`),
  );
}

// The use comes later than the alarms, unless the list is sorted by it.
function siteList(data, context) {
  const {
      route: { query },
      set,
      redraw,
    } = context,
    byUse = isByUse(data.sort);
  const {
    answer,
    failure,
    status: code,
  } = byUse ? { answer: data } : follow('use', 'use', { ...query, ...byName, sort: data.sort }, redraw);
  const rows = new Map(answer?.sites.map((row) => [row.name, row])),
    hasUse = byUse || answer?.next || answer?.sites.some((row) => row.has_total);
  const use = {
    id: 'use',
    name: meters.monthTitle(answer?.sites),
    num: true,
    sort: true,
    cell: (s) => meters.lastMonth(rows.get(s.name)),
  };
  const ranking = () => [
    columns[0],
    { ...use, narrow: 'side' },
    meters.shareColumn(data.most),
    { ...columns[1], narrow: 'hide' },
    { ...columns[2], narrow: 'wide' },
    { ...columns[4], narrow: 'hide' },
  ];
  const rank = h(
    'button',
    {
      type: 'button',
      class: 'follow',
      'aria-pressed': String(byUse),
      onclick: () => set({ sort: byUse ? '' : '-use', cursor: '' }),
    },
    'Most energy last month',
  );
  const note =
    byUse && data.remaining
      ? `Still reading ${plural(data.remaining, 'site')}…`
      : failure && code !== 403 && `The use cannot be read: ${failure}`;
  return list(data, context, {
    title: 'Sites',
    search: 'Name or address',
    filters: { all: 'All', attention: 'Problems', alarms: 'Alarms' },
    sheet: byUse
      ? meters.rankingDownload({ ...query, ...byName }, use.name, redraw)
      : hasUse
        ? meters.sitesDownload({ ...query, ...byName, sort: data.sort }, redraw)
        : undefined,
    columns: byUse ? ranking() : hasUse ? columns.toSpliced(4, 0, use) : columns,
    more: [hasUse && rank, note && status('warning', note)],
    none: 'No agent has connected to a gateway yet.',
    sources: query.show === 'alarms' || data.down.watcher ? ['watcher'] : [],
  });
}

export const render = (data, context) => (context.route.name ? building : siteList)(data, context);
