// The lake: how current its tables are, which sites still owe events, and how an analyst begins.
import { withCode } from './faults.js';
import { state } from './jobs.js';
import { rowsDownload } from './sheet.js';
import { isDown, none, stateMark } from './sources.js';
import { ago, count, h, link, plural, section, size, status, table, time } from './ui.js';

export const load = (_, api) => api('lake');

// A table is normally up to one commit behind, and the worker looks at it every ten seconds.
function currency(row, lake, now) {
  if (!row.current_until_ms) return status('warning', 'Catching up');
  const late = now - row.current_until_ms > 3 * lake.commit_every_ms + 30_000;
  return stateMark(late ? 'warning' : 'ok', ago(row.current_until_ms, now));
}

const tables = (lake, now) =>
  table({
    caption: `Tables of ${lake.name}`,
    rows: lake.tables,
    key: (row) => row.name,
    columns: [
      { name: 'Table', narrow: 'main', cell: (row) => link('topics', row.name) },
      { name: 'Current as of', narrow: 'side', cell: (row) => currency(row, lake, now) },
      { name: 'Rows', num: true, cell: (row) => count(row.rows) },
      { name: 'Waiting in the log', num: true, cell: (row) => count(row.waiting) },
      { name: 'Size', num: true, cell: (row) => size(row.bytes) },
      { name: 'Files', num: true, cell: (row) => count(row.files) },
    ],
  });

const sites = (lake) =>
  section(
    'Sites that are furthest behind',
    h('p', { class: 'muted' }, 'The table ', h('code', {}, 'edgelog.sites'), ` lists ${plural(lake.sites, 'site')}.`),
    table({
      caption: `Sites of ${lake.name}`,
      rows: lake.slowest_sites,
      key: (row) => row.site,
      empty: 'No site has reported yet.',
      columns: [
        { name: 'Site', narrow: 'main', cell: (row) => row.site },
        {
          name: 'Complete until',
          narrow: 'side',
          cell: (row) => (row.complete_until_ms ? time.date(row.complete_until_ms) : 'Not known yet'),
        },
        { name: 'Slowest agent', cell: (row) => link('agents', row.agent) },
        { name: 'Waits for', narrow: 'wide', cell: (row) => row.waits_for },
      ],
    }),
  );

function start(lake, data) {
  if (!lake.commands.length) {
    return section(
      'First query',
      h(
        'p',
        {},
        'To let analysts query from their own computers, add ',
        h('code', {}, `[lake.${lake.name}.catalog]`),
        ' to the settings of edgelog-connect.',
      ),
    );
  }
  return h(
    'section',
    { class: 'commands' },
    h('h2', {}, 'First query'),
    h(
      'p',
      { class: 'lead' },
      'Run these two commands on your own computer. ',
      data.shows_token
        ? 'The second holds a token that reads the tables, so treat it like a password.'
        : 'Replace YOUR-TOKEN with a token from the operator.',
    ),
    lake.commands.map((line) => h('code', {}, line)),
  );
}

// A lake that the log knows of, and whose worker has not told of its tables.
const unreported = (job) =>
  h(
    'p',
    { class: 'lead' },
    `The lake ${job.name}: `,
    state(job),
    job.state === 'running'
      ? !isDown() && ['. To see its tables, add its worker’s admin address to ', h('code', {}, 'workers'), '.']
      : [', ', withCode(job.reason)],
  );

const advice = () => [
  'No worker reports a lake. A lake keeps topics as tables for years, for SQL with DuckDB or Spark. ',
  'To turn it on: ',
  h('code', {}, 'sudo edgelog setup HOST --lake doors,climate'),
];

const tableRows = ({ lakes }) => lakes.flatMap((lake) => lake.tables.map((row) => ({ lake: lake.name, ...row })));

export const render = (data, { now, redraw }) =>
  h(
    'div',
    {},
    h('h1', {}, 'Lake'),
    data.lakes.length + data.jobs.length === 0 && h('p', { class: 'lead' }, none(advice(), 'workers')),
    data.jobs.filter((job) => !data.lakes.some((lake) => lake.name === job.name)).map(unreported),
    data.lakes.map((lake) => [
      section(data.lakes.length > 1 ? `Tables of ${lake.name}` : 'Tables', tables(lake, now)),
      start(lake, data),
      sites(lake),
    ]),
    data.lakes.length > 0 && rowsDownload('lake', 'lake', tableRows, redraw),
    data.silent_workers.map((worker) => h('p', { class: 'pages' }, status('warning', `No status from ${worker}`))),
  );
