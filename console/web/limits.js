// The limits and door rules of one device: their list, their lines in a chart, and the forms for a door.
import { button, input, limit, removeLimit, select, withTime } from './acts.js';
import { h, zoneName } from './ui.js';
import { devicePlace, hasContact, plainCondition } from './values.js';

const minute = 60_000;
const openTimes = [
  [1, '1 minute'],
  [2, '2 minutes'],
  [5, '5 minutes'],
  [10, '10 minutes'],
  [30, '30 minutes'],
  [60, '1 hour'],
  [240, '4 hours'],
].map(([minutes, text]) => [minutes * minute, text]);

// The form of a door that has such a rule opens with it, and asks what becomes of it.
const fateOf = (old) =>
  old &&
  select(`The rule “${old.condition}”, set by ${old.by}`, 'replaces', [
    [old.id, 'Change it'],
    ['', 'Keep it, and add this one'],
  ]);

const leftOpen = ({ device }, old) => ({
  title: `Alarm if ${devicePlace(device)} is left open`,
  text: 'The alarm ends when the door closes.',
  confirm: 'Save',
  fields: [select('Open for more than', 'for_ms', withTime(openTimes, old?.for_ms), old?.for_ms ?? 10 * minute), fateOf(old)],
  act: ({ for_ms, replaces }) => ['limit', { key: device.key, test: 'open', for_ms: Number(for_ms), replaces }],
});

function atNight({ device, zone: siteZone }, old) {
  const [from, to] = (old?.limit ?? '22:00-06:00').split('-'),
    chosen = old?.zone || zoneName();
  const zones = [...new Set([chosen, ...Intl.supportedValuesOf('timeZone')])].sort().map((one) => [one, one]);
  return {
    title: `Alarm at night for ${devicePlace(device)}`,
    confirm: 'Save',
    text: `Any entry during these hours raises an alarm. ${siteZone ? `Times are in ${siteZone}.` : 'Check the building’s time zone.'}`,
    fields: [
      input('From', { name: 'from', type: 'time', value: from.padStart(5, '0'), required: true }),
      input('Until', { name: 'to', type: 'time', value: to.padStart(5, '0').replace('24:', '00:'), required: true }),
      !siteZone && select('Time zone', 'zone', zones, chosen),
      fateOf(old),
    ],
    act: ({ from: first, to: last, zone = old?.zone ?? siteZone, replaces }) => [
      'limit',
      { key: device.key, test: 'entry', hours: `${first}-${last === '00:00' ? '24:00' : last}`, zone, replaces },
    ],
  };
}

const doorForms = { when: leftOpen, entry: atNight };

export function doorRules(data, context) {
  const form = (test) => () =>
    doorForms[test](
      data,
      data.limits.find((rule) => rule.test === test),
    );
  return [
    hasContact(data.device) && button('Alarm if left open', form('when'), context),
    button('Alarm at night', form('entry'), context),
  ];
}

const change = (data, rule, context) =>
  doorForms[rule.test] ? button('Change', () => doorForms[rule.test](data, rule), context) : limit(data.device, context, rule);

const rulesOf = (data) => [...data.limits, ...data.operator_limits];

// Only a caretaker's rule has an id, with which it can be removed here.
export const limitList = (data, context) =>
  h(
    'ul',
    { class: 'mutes limits', 'aria-label': 'Limits' },
    rulesOf(data).map((rule) =>
      h(
        'li',
        { 'data-key': rule.id },
        h(
          'span',
          {},
          `${['above', 'below'].includes(rule.test) ? 'Limit' : 'Rule'}: ${plainCondition(rule.condition)}`,
          rule.test === 'entry' && !data.zone && ` in ${rule.zone || 'UTC'}`,
          `, set by ${rule.id ? '' : 'the operator '}${rule.by}`,
        ),
        data.acts &&
          rule.id &&
          h('span', { class: 'steps' }, change(data, rule, context), removeLimit(data.device, rule, context)),
      ),
    ),
  );

// The limits of one of the device's latest values.
export const limitLines = (data, value) =>
  rulesOf(data)
    .filter((rule) => ['above', 'below'].includes(rule.test) && [value?.name, value?.field].includes(rule.field))
    .map((rule) => ({ test: rule.test, value: Number(rule.limit) }))
    .filter((line) => Number.isFinite(line.value));
