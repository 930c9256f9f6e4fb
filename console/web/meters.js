// A building's meters, and its totals of this month and the last.
import { follow } from './background.js';
import { amount, titleOf } from './bars.js';
import { download } from './download.js';
import { idOf, nameOf } from './meter_forms.js';
import { listDownload } from './sheet.js';
import { h, label, link, section, status } from './ui.js';
import { deviceTitle } from './values.js';

export const quantities = { energy_wh: 'Energy', volume_m3: 'Volume', energy_returned_wh: 'Returned energy' };
const counterOf = new Map([
  ...Object.keys(quantities).map((field) => [field, field]),
  ['used_wh', 'energy_wh'],
  ['used_m3', 'volume_m3'],
  ['returned_wh', 'energy_returned_wh'],
]);
const shownMax = 8;

export { idOf, nameOf };
// A volume's total is named after its medium, or else after its topic.
export const totalName = ({ field, medium }) =>
  !medium ? (quantities[field] ?? 'Use') : medium === 'energy' ? 'Volume in energy' : label(medium);
const totalLink = (site, text, { field, medium }) => link('use', site, text, { quantity: field, ...(medium && { medium }) });

// Later entries add to earlier ones of the same meter.
function distinct(meters) {
  const byId = new Map(),
    rank = (m) => Object.keys(quantities).indexOf(m.field);
  for (const m of meters) byId.set(idOf(m), { ...byId.get(idOf(m)), ...m });
  return [...byId.values()].sort(
    (a, b) => !a.makes_total - !b.makes_total || rank(a) - rank(b) || a.key.localeCompare(b.key, undefined, { numeric: true }),
  );
}

const partName = (d, { key, field }) => deviceTitle(d) + key.slice(d.key.length).replace(`/${field}`, '');
const isOf = (d, m) => m.key === d.key || d.keys.includes(m.key);
const ofDevice = (d, m) => ({ ...m, device: d.key, name: partName(d, m) });

export const liveMeters = (d) =>
  distinct([
    ...(d.quiet_meters ?? []),
    ...d.values
      .filter((v) => counterOf.has(v.field))
      .map((v) => ({ ...ofDevice(d, { key: v.key, topic: v.topic, field: v.field }), field: counterOf.get(v.field) })),
  ]);

// Once the log has dropped a device's last values, only the lake shows that it is a meter.
export async function addQuietMeters(d, api) {
  if (d.values.length) return;
  const { meters = [] } = await api(`meters/${encodeURIComponent(d.site)}`, { archived: 1 }).catch(() => ({}));
  d.quiet_meters = meters.filter((m) => isOf(d, m)).map((m) => ofDevice(d, m));
}

// The imported and the marked ones.
export const knownMeters = (site, redraw) => follow('meters', `meters/${encodeURIComponent(site)}`, {}, redraw);
// These come later, since they take a search of the lake.
export const archivedMeters = (site, redraw) =>
  follow('archived', `meters/${encodeURIComponent(site)}`, { archived: 1 }, redraw, 600_000);

const doubtName = (total) =>
  total.undecided
    ? 'May count twice'
    : total.lacks_meter
      ? 'A meter is missing'
      : total.skips_replaced
        ? 'Meter replaced'
        : 'In doubt';
export const remarkOf = (total) => total.in_doubt && status('warning', doubtName(total));

// For a row of the route `use`.
export function lastMonth(row) {
  if (!row) return '';
  const note = !row.has_total ? 'No meter marked' : row.read_ms === null && 'Reading…';
  if (note) return h('span', { class: 'muted' }, note);
  const used = row.totals.filter((total) => total.field !== 'energy_returned_wh'),
    nothing = row.missing ? 'Not known' : 'No readings';
  return used.map(({ field, medium, unit, last_month }) =>
    h(
      'div',
      {},
      row.missing ? status('warning', 'Incomplete') : remarkOf(last_month),
      ' ',
      medium && h('span', { class: 'muted' }, `${totalName({ field, medium })} `),
      totalLink(row.name, last_month.used === null ? nothing : amount(last_month.used, unit), { field, medium }),
    ),
  );
}

// Around the turn of a month, sites in different zones are in different ones.
export function monthTitle(rows = []) {
  const months = [...new Set(rows.map((row) => row.month).filter(Boolean))];
  return months.length === 1 ? `Use in ${titleOf(months[0])}` : 'Last month';
}

export const rankingDownload = ({ cursor: _, ...query }, title, redraw) =>
  download(
    title.toLowerCase(),
    async (api, tell) => {
      for (;;) {
        const { csv, remaining } = await api('use-csv', query);
        if (!remaining) return [csv];
        tell(`Sites left to read: ${remaining}`);
      }
    },
    redraw,
  );

function withUse({ totals, has_total: _, read_ms: __, ...site }) {
  const cells = totals.flatMap(({ last_month, unit, ...one }) => [
    [`${totalName(one)} in ${unit}`, last_month.used],
    [`${totalName(one)} remark`, last_month.in_doubt ? doubtName(last_month) : ''],
  ]);
  return { ...site, ...Object.fromEntries(cells) };
}

// The list of sites with the column of use. A page is asked for until the console has read all of its sites.
export const sitesDownload = (query, redraw) =>
  listDownload(
    'sites',
    async (api, page) => {
      for (;;) {
        const { sites, next, remaining } = await api('use', { ...query, ...page });
        if (!sites.some((site) => site.has_total && site.read_ms === null) || !remaining)
          return { rows: sites.map(withUse), next };
      }
    },
    redraw,
  );

// The list of sites as a ranking: each has a bar beside its figure. `most` is that of all its pages.
export function shareColumn(most) {
  const energy = (row) => row.totals.find((total) => total.field === 'energy_wh')?.last_month.used ?? 0;
  return {
    name: 'Compared',
    narrow: 'share',
    cell: (row) =>
      energy(row) > 0 &&
      h(
        'svg',
        { viewBox: '0 0 100 1', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
        h('path', { class: 'column', d: `M0 0H${((100 * energy(row)) / most).toFixed(1)}V1H0Z` }),
      ),
  };
}

function totals(site, { answer, failure }) {
  const row = answer?.sites[0],
    problem = failure || row?.missing;
  const tile = (one, when, total) =>
    h(
      'li',
      {},
      totalLink(site, [h('span', { class: 'muted' }, `${totalName(one)} ${when}`), amount(total.used, one.unit)], one),
      remarkOf(total),
    );
  return [
    h(
      'ul',
      { class: 'readings large' },
      row?.totals.map((one) => [tile(one, 'this month', one.this_month), tile(one, 'last month', one.last_month)]),
    ),
    h(
      'p',
      { class: 'lead' },
      problem
        ? status('warning', problem)
        : !row
          ? 'Reading…'
          : !row.has_total && 'This building has no total yet. A caretaker opens each main meter, and adds it to the total.',
    ),
  ];
}

// The part of a building's page.
export function render(site, devices, { redraw }) {
  const known = knownMeters(site, redraw),
    archived = archivedMeters(site, redraw),
    named = (m) => {
      const d = devices.find((one) => isOf(one, m));
      return d ? { ...m, name: partName(d, m) } : m;
    };
  const inLake = (archived.answer?.meters ?? [])
    .filter((m) => m.archived_until)
    .map(({ key, topic, field }) => named({ key, topic, field }));
  const all = distinct([...inLake, ...devices.flatMap(liveMeters), ...(known.answer?.meters ?? [])]),
    failed = [known, archived].find((one) => one.failure && one.status !== 403),
    problem = failed && h('p', {}, status('warning', `Some meters may not be listed: ${failed.failure}`));
  if (!all.length) return problem && section('Use', problem);
  const item = (m) =>
    h(
      'li',
      {},
      m.device
        ? link('devices', m.device, nameOf(m, site), { tab: 'use', meter: idOf(m) })
        : link('use', site, nameOf(m, site), { meter: idOf(m) }),
      h(
        'span',
        { class: 'muted' },
        ` ${m.makes_total ? totalName(m) : quantities[m.field]}${m.makes_total ? ', in the total' : ''}`,
      ),
    );
  const items = (some) => h('ul', { class: 'meters' }, some.map(item));
  return section(
    'Use',
    h('div', { class: 'totals' }, totals(site, follow('totals', 'use', { site }, redraw))),
    items(all.slice(0, shownMax)),
    all.length > shownMax && h('details', {}, h('summary', {}, `${all.length - shownMax} more`), items(all.slice(shownMax))),
    problem,
  );
}
