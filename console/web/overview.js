// Overview: open alarms, active alerts, the pipeline from sites to consumers, its history, and the brokers.
import { alarmList, loadAlarms, loadOverview } from './alerts.js';
import { historyChart } from './chart.js';
import { faultList, withCode } from './faults.js';
import { muteSentence } from './mutes.js';
import { siteName } from './names.js';
import { doubtOf, isDown } from './sources.js';
import { count, duration, h, plural, rate, section, size, status, table } from './ui.js';

export async function load(_, api) {
  const data = await loadOverview(api);
  if (data.role === 'caretaker') {
    const { sites } = await api('sites', { limit: 2 });
    location.replace(sites.length === 1 ? `#/sites/${encodeURIComponent(sites[0].name)}` : '#/sites');
    data.role = 'viewer';
  }
  return { ...data, open: data.alarm_count > 0 ? await loadAlarms(api, { limit: 10 }) : { matching: 0 } };
}

const stage = (name, view, figure, unit, ...details) =>
  h(
    'li',
    {},
    h('h3', {}, h('a', { href: `#/${view}` }, name)),
    h('p', { class: 'figure' }, figure, ' ', h('span', {}, unit)),
    details.map((line) => line && h('p', {}, line)),
  );

const pipeline = ({ devices, sites, log, consumers, losses, role }, now) =>
  h(
    'ol',
    { class: 'pipeline' },
    devices.devices === null || isDown('watcher')
      ? stage('Devices', 'devices', count(devices.devices), 'known', status('warning', 'Not watched'))
      : stage(
          'Devices',
          'devices',
          count(devices.devices),
          'known',
          `${count(devices.silent)} silent`,
          `${count(devices.low_batteries)} with a low battery`,
        ),
    stage(
      'Agents',
      'agents',
      `${count(sites.online)} of ${count(sites.agents)}`,
      isDown() ? 'were online' : 'online',
      `${plural(sites.backlog, 'event')} in backlog`,
      sites.oldest_ms && `Oldest: ${duration(now - sites.oldest_ms)}`,
    ),
    role !== 'viewer' &&
      stage(
        'Log',
        'topics',
        count(log.events),
        'events',
        `${size(log.bytes)} in ${plural(log.topics, 'topic')}`,
        log.offline_partitions > 0 && status('critical', `${plural(log.offline_partitions, 'partition')} offline`),
      ),
    role !== 'viewer' &&
      stage(
        'Consumers',
        'groups',
        count(consumers.lag),
        `events of lag${consumers.uncommitted ? ', or more' : ''}`,
        `Highest time lag: ${duration(consumers.lag_ms)}`,
      ),
    stage('Losses', 'losses', count(losses.lost), 'events lost', plural(losses.dead_letters, 'dead letter')),
  );

function nodeState(node, logDown) {
  if (logDown || !node.online) return status('critical', 'Offline');
  return node.in_sync < node.replicas ? status('warning', 'Catching up') : status('ok', 'Online');
}

const nodes = (data) =>
  table({
    caption: 'Brokers',
    rows: data.nodes,
    key: (n) => n.node,
    columns: [
      { name: 'Node', narrow: 'main', cell: (n) => [`${n.node} `, h('span', { class: 'muted' }, n.address)] },
      { name: 'State', narrow: 'side', cell: (n) => nodeState(n, data.log_error) },
      { name: 'Leaders', num: true, cell: (n) => count(n.leaders) },
      { name: 'In-sync replicas', num: true, cell: (n) => `${count(n.in_sync)} of ${count(n.replicas)}` },
      { name: 'Free disk', num: true, cell: (n) => size(n.disk_free_bytes) },
      { name: 'Log size', num: true, narrow: 'hide', cell: (n) => size(n.log_bytes) },
    ],
  });

const active = (alerts) => alerts.filter((a) => a.class !== 'record').length;
const headline = ({ open, faults }) =>
  [open.matching > 0 && plural(open.matching, 'open alarm'), active(faults) > 0 && plural(active(faults), 'active alert')]
    .filter(Boolean)
    .join(', ') || (doubtOf() ? 'Alerts are not known now' : 'No active alerts');

const more = (shown, all) => (all > shown ? ` and ${count(all - shown)} more` : '');
const muted = (m) => muteSentence(m, `${m.alarm && 'a device of '}${siteName(m.site)}`);

// Who will not be told.
const coverage = ({ devices, uncovered, mutes, mute_count }) =>
  h(
    'ul',
    { class: 'coverage' },
    [
      !devices.destinations &&
        withCode('Alerts are sent to nobody. For mail or a webhook, give `edgelog watch` a `[[notify]]` table.'),
      devices.destinations > 0 &&
        uncovered.count > 0 &&
        `No destination covers ${uncovered.sites.map((site) => siteName(site)).join(', ')}${more(uncovered.sites.length, uncovered.count)}.`,
      devices.destinations > 0 &&
        uncovered.pipeline &&
        'Every destination has labels, so none hears of the servers, or of alarms without a site.',
      ...mutes.slice(0, 5).map(muted),
      mute_count > 5 && `${plural(mute_count - 5, 'more site')} muted.`,
    ].map((line) => line && h('li', {}, line)),
  );

export const render = (data, context, { now, redraw } = context) =>
  h(
    'div',
    {},
    h('h1', {}, headline(data)),
    h('div', {}, alarmList(data.open, context)),
    faultList(data.faults, data),
    coverage(data),
    section('Pipeline', pipeline(data, now)),
    data.role !== 'viewer' &&
      h(
        'div',
        { class: 'charts' },
        historyChart('Events stored per second', data.history, (p) => p.events_per_s, rate, '/s', redraw),
        historyChart(
          'Backlog at connected sites',
          data.history,
          (p) => p.backlog,
          (n) => plural(n, 'event'),
          '',
          redraw,
        ),
      ),
    data.role !== 'viewer' && section('Brokers', nodes(data)),
  );
