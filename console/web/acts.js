// What a caretaker can change. Each act is a button that opens a small form; the console checks the right again.
import { post } from './api.js';
import { siteName } from './names.js';
import { announce, duration, h, label, time, written } from './ui.js';
import { devicePlace, isDoor, isRaw, plainCondition, plainTitle } from './values.js';

const minute = 60_000;
const muteTimes = [
  [15, '15 minutes'],
  [60, '1 hour'],
  [240, '4 hours'],
  [1440, '24 hours'],
].map(([n, text]) => [n * minute, text]);
const waitTimes = [
  [0, 'At once'],
  [10, 'After 10 minutes'],
  [30, 'After 30 minutes'],
  [120, 'After 2 hours'],
].map(([n, text]) => [n * minute, text]);

export const input = (title, props) => h('label', {}, h('span', {}, title), h('input', { autocomplete: 'off', ...props }));
export const select = (title, name, options, chosen) =>
  h(
    'label',
    {},
    h('span', {}, title),
    h(
      'select',
      { name },
      options.map(([value, text]) => h('option', { value, selected: value === chosen }, text)),
    ),
  );

// The API begins a refusal with the name of its member, and a person knows only the label.
function plainRefusal(form, message) {
  const [, name, rest] = /^(?:--)?([\w-]+): (.*)/s.exec(message) ?? [];
  if (!name) return message;
  const title = form.elements[name]?.labels?.[0]?.firstChild.textContent;
  return title ? `${title}: ${rest}` : label(rest);
}

// The form stands outside the view, so that no refresh disturbs it. `act` returns the path and the body for its values.
// `preview` resolves to what the act would change, and nothing is sent before that has stood in the form.
function ask({ title, text, fields = [], confirm, act, preview, done }, { reload }) {
  const problem = h('p', { class: 'status critical', role: 'alert' }),
    submit = h('button', { type: 'submit', class: 'act primary' }, confirm);
  const outcome = h('div', { role: 'status' }),
    typed = () => Object.fromEntries(new FormData(dialog.firstChild));
  let previewed, timer;
  const showOutcome = async () => {
    clearTimeout(timer);
    if (!dialog.open || dialog.querySelector(':invalid')) return;
    const values = JSON.stringify(typed());
    outcome.textContent = 'Checking…';
    const { shown = '', refusal = '' } = await preview(typed()).then(
      (element) => ({ shown: element }),
      (error) => ({ refusal: plainRefusal(dialog.firstChild, error.message) }),
    );
    if (values !== JSON.stringify(typed())) return;
    outcome.replaceChildren(shown);
    problem.textContent = refusal;
    previewed = shown && values;
  };
  const oninput = () => {
    clearTimeout(timer);
    outcome.replaceChildren();
    previewed = '';
    timer = setTimeout(showOutcome, 600);
  };
  const onsubmit = async (event) => {
    event.preventDefault();
    if (preview && previewed !== JSON.stringify(typed())) return showOutcome();
    const [path, body] = act(typed());
    submit.disabled = true;
    submit.textContent = 'Sending…';
    try {
      announce(plainCondition((await post(`acts/${path}`, body)).message));
      done?.(body);
      dialog.close();
      reload();
      setTimeout(() => reload({ quietly: true }), 1200); // By then the console has read the change back.
    } catch (error) {
      problem.textContent = plainRefusal(event.target, error.message);
      submit.disabled = false;
      submit.textContent = confirm;
    }
  };
  const dialog = h(
    'dialog',
    { 'aria-label': title, onclose: () => dialog.remove() },
    h(
      'form',
      { onsubmit, oninput: preview && oninput },
      h('h2', {}, title),
      text && h('p', {}, text),
      fields,
      preview && outcome,
      problem,
      h(
        'p',
        { class: 'buttons' },
        submit,
        h('button', { type: 'button', class: 'act', onclick: () => dialog.close() }, 'Cancel'),
      ),
    ),
  );
  document.body.append(dialog);
  dialog.showModal();
  // A phone's keyboard would cover the button of a form that needs no typing.
  if (!dialog.querySelector('[required], [autofocus]')) submit.focus();
}

// Over another page, a form would seem to be about that page's site.
addEventListener('hashchange', () => document.querySelector('dialog')?.close());

export const button = (text, form, context, kind = '') =>
  h('button', { type: 'button', class: `act ${kind}`, onclick: () => ask(form(), context) }, text);

const noteInput = () => input('Note (optional)', { name: 'note', maxlength: 200 });

// `place` names the alarm's device or site.
const alarmAt = (alarm, place) => `“${plainCondition(alarm.title)}”${place && ` at ${place}`}`;

export const take = (alarm, place, context) =>
  button(
    alarm.taken_by ? 'I am on it too' : 'I am on it',
    () => ({
      title: `Take ${alarmAt(alarm, place)}`,
      fields: [noteInput()],
      confirm: 'I am on it',
      text: `${alarm.ends_itself ? 'The alarm stays open until it is over.' : 'This alarm has no all-clear, so this ends it.'} The others see your name and your note.`,
      act: ({ note }) => ['acknowledge', { id: alarm.id, note, take: true }],
    }),
    context,
    alarm.taken_by ? '' : 'primary',
  );

// Some controllers never say that a door has closed again.
export const acknowledge = (alarm, place, context) =>
  button(
    'It is over',
    () => ({
      title: `End ${alarmAt(alarm, place)}`,
      text: 'Do this only if you have checked it, and its device does not report the end.',
      fields: [noteInput()],
      confirm: 'End the alarm',
      act: ({ note }) => ['acknowledge', { id: alarm.id, note }],
    }),
    context,
  );

const deviceMuteText =
  'If this alarm of this device begins meanwhile, it reaches nobody. Smoke, gas or carbon monoxide that comes back is still sent.';
const muteForm =
  (title, text, subject, more = []) =>
  () => ({
    title,
    text: `${text} The operators are told.`,
    confirm: 'Mute',
    fields: [
      more,
      select('For', 'for_ms', muteTimes, 60 * minute),
      input('Reason', { name: 'why', required: true, maxlength: 200 }),
    ],
    act: ({ for_ms, ...rest }) => ['mute', { ...subject, ...rest, for_ms: Number(for_ms) }],
  });

export const muteAlarm = (alarm, place, context) =>
  button('Mute', muteForm(`Mute ${alarmAt(alarm, place)}`, deviceMuteText, { id: alarm.id }), context);

export const muteSite = (site, context) =>
  button(
    'Mute for a test',
    muteForm(
      `Mute ${siteName(site)}`,
      'Alarms that begin meanwhile reach nobody, not even smoke. Duress and forced doors are still sent.',
      { site },
    ),
    context,
  );

export function muteDevice(device, context) {
  const titles = [...new Set([...device.detectors.map((one) => one.kind), ...device.alarms.map((one) => one.title)])].filter(
    Boolean,
  );
  return (
    titles.length > 0 &&
    button(
      'Mute an alarm',
      muteForm(
        `Mute an alarm of ${devicePlace(device)}`,
        deviceMuteText,
        { key: device.key },
        select(
          'Alarm',
          'alarm',
          titles.map((title) => [title, plainCondition(title)]),
        ),
      ),
      context,
    )
  );
}

export const unmute = (mute, context) =>
  button(
    'End',
    () => ({
      title: 'End this mute',
      text: `It would last until ${time.date(mute.until_ms)}.`,
      confirm: 'End the mute',
      act: () => ['unmute', { id: mute.id }],
    }),
    context,
  );

// The console needs a moment to read a name back.
let lastNamed = {};
const namedOf = (device) =>
  lastNamed.key === device.key && Date.now() < lastNamed.until_ms ? lastNamed : { name: device.given_name, room: device.room };

export const name = (device, rooms, context) =>
  button(
    'Name and room',
    () => ({
      title: `Name ${device.name}`,
      text: 'Lists, charts and messages use these. Leave both empty to remove them.',
      confirm: 'Save',
      fields: [
        input('Name', { name: 'name', value: namedOf(device).name, maxlength: 64, autofocus: true }),
        input('Room', { name: 'room', value: namedOf(device).room, maxlength: 64, list: 'rooms' }),
        h(
          'datalist',
          { id: 'rooms' },
          rooms.toSorted(new Intl.Collator(undefined, { numeric: true }).compare).map((room) => h('option', {}, room)),
        ),
      ],
      act: (values) => ['name', { key: device.key, ...values }],
      done: (saved) => (lastNamed = { ...saved, until_ms: Date.now() + 10_000 }),
    }),
    context,
  );

// A rule that was set elsewhere may have a time that the menu lacks.
export const withTime = (times, ms) =>
  ms === undefined || times.some(([one]) => one === ms) ? times : [...times, [ms, duration(ms)]];

// With `old`, the form changes that limit.
export function limit(device, context, old) {
  const numbers = device.values.filter((v) => typeof v.value === 'number' && !(isDoor(device) && isRaw(v)));
  const tests = [
    ['above', 'Above'],
    ['below', 'Below'],
  ];
  const form = () => ({
    title: `${old ? 'Change' : 'Set'} a limit of ${devicePlace(device)}`,
    text: old
      ? `This replaces “${plainCondition(old.condition)}”, set by ${old.by}, and ends its alarm.`
      : 'A value beyond it raises an alarm. Other limits of this device stay.',
    confirm: 'Save',
    fields: [
      select(
        'Value',
        'field',
        numbers.map((v) => [v.name, `${plainTitle(v)} (now ${written(v.text)})`]),
        old?.field,
      ),
      select('Alarm if it is', 'test', tests, old?.test),
      input('Limit', { name: 'limit', type: 'number', step: 'any', required: true, value: old?.limit }),
      select('Raise it', 'for_ms', withTime(waitTimes, old?.for_ms), old?.for_ms),
    ],
    act: ({ for_ms, limit: edge, ...rest }) => [
      'limit',
      { key: device.key, ...rest, limit: Number(edge), for_ms: Number(for_ms), replaces: old?.id },
    ],
  });
  return numbers.length > 0 && button(old ? 'Change' : 'Set a limit', form, context);
}

export const removeLimit = (device, rule, context) =>
  button(
    'Remove',
    () => ({
      title: `Remove a limit of ${devicePlace(device)}`,
      text: `“${plainCondition(rule.condition)}”, set by ${rule.by}. Its alarm ends too.`,
      confirm: 'Remove',
      act: () => ['unlimit', { key: device.key, id: rule.id }],
    }),
    context,
  );
