// Nodes for the mock controller of Z-Wave JS: a sensor that counts in Fahrenheit, and a thermostat.
// GET /notify/TYPE/EVENT and GET /fahrenheit/DEGREES make the sensor report.
const http = require('http');
const {MultilevelSensorCCReport, NotificationCCReport} = require('@zwave-js/cc');
const {CommandClasses} = require('@zwave-js/core');
const {ccCaps, createMockZWaveRequestFrame} = require('@zwave-js/testing');

const has = (name, version, more) => ccCaps({ccId: CommandClasses[name], isSupported: true, version, ...more});
const node = (id, genericDeviceClass, ...classes) => ({id, capabilities: {genericDeviceClass, commandClasses: [CommandClasses.Version, ...classes]}});

// The mock expects one frame in each read, which TCP does not promise.
function splitFrames(controller) {
  const take = controller.serialOnData.bind(controller);
  controller.serialOnData = async (data) => {
    if (typeof data === 'number') return take(data);
    while (data.length) {
      const length = data[0] === 1 ? data[1] + 2 : 1;
      take(length === 1 ? data[0] : data.subarray(0, length)).catch(console.log);
      await new Promise(setImmediate);
      data = data.subarray(length);
    }
  };
}

module.exports.default = {
  nodes: [
    node(2, 7, has('Notification', 8, {supportsV1Alarm: false, notificationTypesAndEvents: {1: [2, 3], 2: [2], 4: [2], 5: [2], 6: [22, 23], 7: [3, 8]}}),
         has('Multilevel Sensor', 11, {sensors: {1: {supportedScales: [1]}}, getValue: () => 68})),
    node(3, 8, has('Thermostat Mode', 3, {supportedModes: [0, 1]}),
         has('Multilevel Sensor', 11, {sensors: {1: {supportedScales: [0]}}, getValue: () => 19}),
         // The mock refuses a setpoint above its minimum.
         has('Thermostat Setpoint', 3, {setpoints: {1: {minValue: 18, maxValue: 30, defaultValue: 20, scale: '°C'}}})),
  ],
  onInit(controller, [sensor]) {
    splitFrames(controller);
    http.createServer((request, response) => {
      const [, what, first, second] = request.url.split('/');
      const nodeId = controller.ownNodeId;
      const report = what === 'notify'
        ? new NotificationCCReport({nodeId, notificationType: Number(first), notificationEvent: Number(second)})
        : new MultilevelSensorCCReport({nodeId, type: 1, scale: 1, value: Number(first)});
      sensor.sendToController(createMockZWaveRequestFrame(report, {ackRequested: false}));
      response.end();
    }).listen(12702, '127.0.0.1');
  },
};
