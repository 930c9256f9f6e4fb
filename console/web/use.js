// What one meter or a whole building has used: a page of its own, and the tab Use of a device.
import { follow } from './background.js';
import { amount, barChart, titleOf } from './bars.js';
import { download } from './download.js';
import { totalButtons } from './meter_forms.js';
import { archivedMeters, idOf, knownMeters, liveMeters, nameOf, quantities, remarkOf, totalName } from './meters.js';
import { periodText, picker } from './period.js';
import { loadSite, siteTitle } from './site.js';
import { choices, h, link, menu, status, table, useZone } from './ui.js';
import { notes } from './use_notes.js';
import { percent, summary } from './use_summary.js';

const dayMs = 864e5;
const isoDay = (ms) => new Date(ms).toISOString().slice(0, 10);
const monthStart = (day, later) => Date.UTC(day.slice(0, 4), day.slice(5, 7) - 1 + later);
const daysOf = (label) =>
  label.length > 7
    ? { since: label.slice(0, 10), until: label.slice(0, 10) }
    : { since: `${label}-01`, until: isoDay(monthStart(label, 1) - dayMs) };

const daysOfBars = ({ bars }) => ({ since: daysOf(bars[0].label).since, until: daysOf(bars.at(-1).label).until });
const instantsText = (answer) =>
  periodText({ from_ms: answer.bars[0].from_ms, to_ms: answer.bars.at(-1).to_ms }, answer.now_ms, daysOfBars(answer));

// The period of the same length before or after. Whole months stay whole months.
function shifted({ since, until }, sign) {
  const from = Date.parse(since),
    to = Date.parse(until) + dayMs,
    months = sign * Math.round((to - from) / (30.4375 * dayMs));
  if (from === monthStart(since, 0) && to === monthStart(until, 1))
    return { since: isoDay(monthStart(since, months)), until: isoDay(monthStart(until, months + 1) - dayMs) };
  return { since: isoDay(from + sign * (to - from)), until: isoDay(to - dayMs + sign * (to - from)) };
}

function figures({ bars, unit, now_ms }, by, set) {
  const finer = { month: 'day', day: 'hour' }[by],
    cell = (total) => [remarkOf(total), ' ', h('span', { class: 'figure' }, amount(total.used, unit))];
  const open = ({ label }) =>
    finer
      ? h(
          'button',
          { type: 'button', class: 'link', onclick: () => set({ by: finer, ...daysOf(label) }, { push: true }) },
          titleOf(label),
        )
      : titleOf(label);
  // A part of a month cannot be compared with a whole one, nor can a figure that is in doubt.
  const change = ({ use, year_before, to_ms, comparable }) =>
    to_ms > now_ms
      ? h('span', { class: 'muted' }, 'So far')
      : comparable &&
        use.used !== null &&
        year_before.used > 0 &&
        !use.in_doubt &&
        !year_before.in_doubt &&
        percent(use.used, year_before.used);
  return h(
    'div',
    { class: 'dense' },
    table({
      caption: 'Use',
      rows: bars.filter((bar) => bar.from_ms <= now_ms).toReversed(),
      key: (bar) => bar.label,
      columns: [
        { name: 'Period', cell: open },
        { name: 'Use', num: true, cell: (bar) => cell(bar.use) },
        { name: 'Year before', num: true, cell: (bar) => cell(bar.year_before) },
        { name: 'Change', num: true, cell: change },
      ],
    }),
  );
}

function tools(asked, answer, { set }) {
  const period = answer ? daysOfBars(answer) : asked;
  const newest = answer?.bars.findLast((bar) => bar.use.used !== null && bar.from_ms <= answer.now_ms);
  const until = newest && newest.to_ms < answer.now_ms ? daysOf(newest.label).until : '';
  const change = (id) => (day) => set({ since: period.since ?? '', until: period.until ?? '', [id]: day });
  const move = (text, sign) =>
    h('button', { type: 'button', class: 'follow', disabled: !answer, onclick: () => set(shifted(period, sign)) }, text);
  return [
    choices(
      'Bars',
      [
        ['hour', 'Hours'],
        ['day', 'Days'],
        ['month', 'Months'],
      ],
      asked.by,
      (by) => set({ by, since: '', until }),
    ),
    picker('date', 'since', 'First day', period.since, change),
    picker('date', 'until', 'Last day', period.until, change),
    h('span', { class: 'steps' }, move('Earlier', -1), move('Later', 1)),
  ];
}

function result(answer, days, place, by, context) {
  const { bars, keys } = answer,
    used = bars.filter((bar) => bar.use.used !== null);
  if (!keys.length) return h('p', { class: 'pages' }, 'No meter is marked for this total.');
  if (!used.length && bars.every((bar) => bar.year_before.used === null))
    return [!answer.missing && h('p', { class: 'pages' }, 'There are no readings in this period.'), notes(answer, place)];
  return [
    summary(answer, by, days),
    barChart(answer, context.redraw),
    h('div', { class: 'below' }, figures(answer, by, context.set), notes(answer, place)),
  ];
}

// `meter` has only a field for a building's total. `lastDay` is when its readings end, if they do.
function chartOf(data, site, { key, topic, field, medium }, lastDay, context) {
  const {
      route: { query },
      redraw,
    } = context,
    path = encodeURIComponent(site);
  const asked = {
    meter: key,
    topic,
    quantity: field,
    medium: key ? undefined : medium,
    by: query.by ?? 'month',
    since: query.since,
    until: query.until ?? (query.since ? undefined : lastDay),
  };
  let { answer, failure } = follow('bars', `use/${path}`, asked, redraw);
  // A counter's last reading at midnight closes the day before.
  if (lastDay && !query.until && !query.since && answer?.bars.at(-1).use.used === null) {
    asked.until = isoDay(Date.parse(lastDay) - dayMs);
    ({ answer, failure } = follow('earlier bars', `use/${path}`, asked, redraw));
  }
  const problem = failure || answer?.missing;
  if (answer) useZone(answer.bars_zone.replace(/^UTC(?=[+-])/, ''));
  const running =
    asked.by === 'month' &&
    answer?.bars.find((bar) => bar.to_ms > answer.now_ms && bar.use.used !== null && bar.year_before.used !== null);
  const days = running && follow('days', `use/${path}`, { ...asked, by: 'day', ...daysOf(running.label) }, redraw).answer;
  const known = knownMeters(site, redraw).answer?.meters,
    place = { site, isTotal: !key, known: known ?? [], context: data.acts && known ? context : undefined };
  return h(
    'div',
    { class: 'tall usage' },
    h(
      'div',
      { class: 'tools' },
      tools(asked, answer, context),
      download(`use-${key ?? site}`, async (api) => [(await api(`use-csv/${path}`, asked)).csv], redraw),
    ),
    h('div', {}, answer && instantsText(answer)),
    h('p', { role: 'status' }, problem ? status('warning', problem) : !answer && 'Reading…'),
    h('div', {}, answer && result(answer, days, place, asked.by, context)),
  );
}

export function renderTab(data, context) {
  const { site } = data.device,
    all = liveMeters(data.device),
    meter = all.find((m) => idOf(m) === context.route.query.meter) ?? all[0];
  if (!meter) return h('p', { class: 'pages' }, 'This device has sent no reading of a meter lately.');
  const known = data.acts && knownMeters(site, context.redraw).answer?.meters;
  return [
    h(
      'div',
      { class: 'buttons' },
      all.length > 1 &&
        menu(
          'meter',
          'Meter ',
          all.map((m) => [idOf(m), `${quantities[m.field]}, ${m.name}`]),
          idOf(meter),
          (id) => context.set({ meter: id }),
        ),
      known && totalButtons(site, meter, known, context),
    ),
    chartOf(data, site, meter, meter.archived_until || undefined, context),
  ];
}

export async function load(route, api) {
  const site = await loadSite(route.name ?? '', api),
    { devices } = await api('devices', { site: site.name, limit: 500 });
  return { ...site, live_keys: devices.flatMap((d) => d.keys) };
}

export function render(data, context) {
  const { query } = context.route,
    site = data.name,
    { answer, failure } = knownMeters(site, context.redraw);
  const [, field = query.quantity ?? 'energy_wh', topic, key] = /^(\S+) (\S+) (.+)$/s.exec(query.meter ?? '') ?? [],
    members = answer?.meters.filter((m) => m.makes_total && m.field === field) ?? [],
    meter = { key, topic, field, medium: key ? '' : (query.medium ?? members.map((m) => m.medium).sort()[0]) };
  // A meter that is not known otherwise may be one that only the lake has.
  const isAsked = (m) => idOf(m) === query.meter,
    own =
      key &&
      answer &&
      (answer.meters.find((m) => isAsked(m) && m.imported_until) ??
        archivedMeters(site, context.redraw).answer?.meters.find(isAsked));
  const parts = key ? [own || {}] : members.filter((m) => m.medium === meter.medium);
  // A history that has ended opens where it ends.
  const endOf = (m) => m.archived_until || m.imported_until,
    hasEnded = (m) => endOf(m) && !data.live_keys.includes(m.key);
  const lastDay = parts.every(hasEnded) ? parts.map(endOf).sort().at(-1) : undefined;
  return h(
    'div',
    {},
    h('p', { class: 'up' }, h('a', { href: '#/sites' }, 'Sites'), ' / ', link('sites', site, siteTitle(data))),
    h('h1', {}, `${totalName(meter)} of ${key ? nameOf(meter, site) : siteTitle(data)}`),
    h('p', { class: 'buttons' }, data.acts && key && answer && totalButtons(site, meter, answer.meters, context)),
    answer || failure ? chartOf(data, site, meter, lastDay, context) : h('p', { class: 'pages' }, 'Reading…'),
  );
}
