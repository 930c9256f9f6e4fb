// The columns of the list of devices when it shows their detectors.
import { isDown } from './sources.js';
import { ago, h, status } from './ui.js';
import { alarmLevel, plainCondition } from './values.js';

const states = {
  quiet: ['ok', 'Quiet'],
  waiting: ['warning', 'Waiting'],
  unusable: ['warning', 'Raises no alarm'],
  missing: ['warning', 'Value missing'],
};

const stateMark = (one) => (one.state === 'on' ? status(alarmLevel(one.kind), 'Alarm') : status(...states[one.state]));

function detector(d, one, now) {
  const part = one.key.slice(d.key.length + 1),
    detail = one.rule || (one.state === 'unusable' && `field ${one.field}`);
  const unheard = one.state === 'quiet' && (isDown('watcher') || !['ok', 'learning'].includes(d.state));
  return h(
    'li',
    {},
    unheard ? status('warning', 'Not heard') : stateMark(one),
    ` ${plainCondition(one.rule.startsWith(one.kind) ? one.rule : one.kind)}`,
    part && ` (${part})`,
    h(
      'span',
      { class: 'muted' },
      detail && !detail.startsWith(one.kind) && `, ${detail}`,
      one.went_off_ms === null ? ', never went off' : [', last went off ', ago(one.went_off_ms, now)],
    ),
  );
}

export const columns = (now, ofOneSite, { state, nameCell }) => [
  { id: 'name', name: 'Device', sort: true, narrow: 'main', cell: (d) => nameCell(d, ofOneSite) },
  { id: 'urgency', name: 'State', sort: true, descending: true, narrow: 'side', cell: state },
  {
    name: 'Detectors',
    narrow: 'wide',
    cell: (d) =>
      h(
        'ul',
        { class: 'readings' },
        d.detectors.map((one) => detector(d, one, now)),
      ),
  },
  { id: 'seen', name: 'Last event', num: true, sort: true, cell: (d) => ago(d.last_ms, now) },
];

export const idleRules = ({ idle_rules: rules = [] }) =>
  rules.length > 0 &&
  h(
    'ul',
    { class: 'coverage' },
    rules.map((rule) => h('li', {}, `No event has matched the rule for ${rule.devices} yet: ${rule.condition}`)),
  );
