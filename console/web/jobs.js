// The connectors of edgelog-connect and the queries of edgelog-streams.
import { eventTable } from './events.js';
import { withCode } from './faults.js';
import { list, loader } from './list.js';
import { none, stateMark } from './sources.js';
import { commands, count, facts, h, heading, label, link, links, rate, section, status, time, word } from './ui.js';

const levels = { running: 'ok', standby: 'ok', starting: 'ok', stopped: 'critical', failed: 'critical', unknown: 'critical' };
export const state = (job) => stateMark(levels[job.state] ?? 'warning', label(job.state));

const jobList = (data, context, { title, program, name, from, to }) =>
  h(
    'div',
    {},
    list(data, context, {
      title,
      filters: { all: 'All', attention: 'Problems' },
      sources: ['workers'],
      key: (job) => `${job.worker} ${job.kind} ${job.name}`,
      none: [
        'None. Each ',
        program,
        ' appears here once it has announced itself, or if ',
        h('code', {}, 'workers'),
        ' lists it.',
      ],
      columns: [
        {
          id: 'name',
          name: 'Name',
          sort: true,
          narrow: 'main',
          cell: (job) => [
            h('div', {}, name(job)),
            h('div', { class: 'muted' }, job.worker, !job.watched && ', raises no alerts'),
          ],
        },
        { id: 'urgency', name: 'State', sort: true, descending: true, narrow: 'side', cell: state },
        { name: 'From', narrow: 'wide', cell: from },
        { name: 'To', narrow: 'wide', cell: to },
        { id: 'lag', name: 'Lag', num: true, sort: true, cell: (job) => count(job.lag) },
        { id: 'rate', name: 'Rate', num: true, sort: true, cell: (job) => rate(job.records_per_s) },
        {
          id: 'dead_letters',
          name: 'Dead letters',
          num: true,
          sort: true,
          cell: (job) => (job.dead_letters ? link('losses', '', count(job.dead_letters), { text: job.name }) : '0'),
        },
        { name: 'Reason', narrow: 'wide', cell: (job) => withCode(job.reason) },
      ],
    }),
    data.silent_workers.map((worker) => h('p', { class: 'pages' }, status('warning', `No status from ${worker}`))),
  );

export const connectors = {
  load: loader('-urgency'),
  render: (data, context) =>
    jobList(data, context, {
      title: 'Connectors',
      program: 'edgelog-connect',
      name: (c) => link('flow', '', c.name, { text: c.name.split('.')[0] }),
      from: (c) => (c.kind === 'source' ? `Table ${c.inputs}` : c.topics.length ? links('topics', c.topics) : c.inputs),
      to: (c) => (c.kind === 'source' ? ['Topic ', link('topics', c.output)] : c.output),
    }),
};

const noSql = () =>
  h('p', { class: 'muted' }, 'Only the worker has it. To see it here, add its admin address to ', h('code', {}, 'workers'), '.');

const query = (q, { redraw }) =>
  h(
    'div',
    {},
    heading('queries', 'Queries', q.name),
    h('p', { class: 'lead' }, state(q), q.reason && [': ', withCode(q.reason)]),
    facts([
      ['Since', time.date(q.since_ms)],
      ['Input', links('topics', q.inputs)],
      q.tables.length > 0 && ['Lookup tables', links('topics', q.tables)],
      q.window && ['Window', q.window],
      q.output && ['Output', link('topics', q.output)],
      ['Lag', count(q.lag)],
      ['Results', rate(q.records_per_s)],
      ['Late events', count(q.late)],
      ['Dead letters', count(q.dead_letters)],
    ]),
    section(
      'SQL',
      q.sql
        ? h('pre', { tabindex: '0' }, q.sql)
        : q.state === 'unknown'
          ? h('p', { class: 'muted' }, 'Only its worker has it.')
          : noSql(),
    ),
    section(
      'Latest results',
      eventTable(q.output, q.results.messages ?? [], q.results.message ?? none('No results yet.'), redraw),
    ),
    commands(`edgelog consume ${word(q.output)} --follow`),
  );

export const queries = {
  async load(route, api) {
    const data = await loader('-urgency')(route, api);
    if (route.name)
      data.results = await api(`topics/${encodeURIComponent(data.output)}/messages`, { limit: 20 }).catch((error) => error);
    return data;
  },
  render: (data, context) =>
    context.route.name
      ? query(data, context)
      : jobList(data, context, {
          title: 'Queries',
          program: 'edgelog-streams',
          name: (q) => link('queries', q.name),
          from: (q) => links('topics', q.inputs),
          to: (q) => q.output && link('topics', q.output),
        }),
};
