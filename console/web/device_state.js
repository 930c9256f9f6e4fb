// The state of a device and of its values, in the same words on every page.
import { mutedMark } from './mutes.js';
import { isDown, stateMark } from './sources.js';
import { ago, status } from './ui.js';
import { alarmLevel, plainCondition } from './values.js';

/**
 * @typedef {{field: string, name: string, value: unknown, time_ms: number, event_ms: number, missing?: boolean,
 *   beyond?: string}} Value
 * @typedef {{state: string, last_ms: number, values: Value[], alarms: {title: string}[], mutes: unknown[],
 *   detectors: {field: string, state: string}[]}} Device
 */

const dayMs = 864e5,
  alarmFields = ['smoke', 'gas', 'carbon_monoxide', 'water_leak', 'tamper'];
/** @type {Record<string, [string, string]>} */
const states = {
  ok: ['ok', 'OK'],
  learning: ['ok', 'Learning'],
  site_away: ['ok', 'Site away'],
  site_silent: ['warning', 'Site silent'],
  silent: ['warning', 'Silent'],
  offline: ['warning', 'Offline'],
};

/** @param {Device} d */
const levelOfAlarms = (d) => alarmLevel(...d.alarms.map((a) => a.title));

/** @param {Device} d */
export function ownState(d) {
  if (d.alarms.length) return status(levelOfAlarms(d), [...new Set(d.alarms.map((a) => plainCondition(a.title)))].join(', '));
  const beyond = states[d.state][0] === 'ok' && d.values.find((v) => v.beyond)?.beyond;
  if (beyond) return status('warning', `${plainCondition(beyond)}, no alarm yet`);
  if (states[d.state][0] === 'ok' && d.values.some((v) => v.missing)) return status('warning', 'Value missing');
  return stateMark(...states[d.state], 'watcher');
}

/** @param {Device} d */
export const deviceState = (d) => [ownState(d), d.mutes.length > 0 && [' ', mutedMark()]];

/** @param {Value} v */
const isAlarmEvent = (v) => v.field === 'event' && ['forced', 'held_open', 'duress', 'tamper'].includes(String(v.value));

/**
 * The value that has raised one of the device's open alarms, or is beyond a limit that has yet to raise one.
 * @type {(d: Device, v: Value) => boolean}
 */
export const alarming = (d, v) =>
  Boolean(v.beyond) ||
  (v.value === true && alarmFields.includes(v.field)) ||
  (d.alarms.length > 0 &&
    (isAlarmEvent(v) || d.detectors.some((one) => one.state === 'on' && [v.field, v.name].includes(one.field))));

/** @type {(d: Device, v: Value, text: unknown) => HTMLElement} */
export const alarmMark = (d, v, text) =>
  status(v.field === 'tamper' ? 'warning' : alarmFields.includes(v.field) ? 'critical' : levelOfAlarms(d), text);

/**
 * A value has its age beside it, unless it is the device's present word.
 * @type {(d: Device, v: Value, now: number) => unknown}
 */
export function valueAge(d, v, now) {
  const isOld = v.missing || isDown('watcher') || d.last_ms - v.time_ms > dayMs;
  return isOld && [', ', ago(v.event_ms, now)];
}
