// Preloaded into Zigbee2MQTT, of which it replaces only the radio.
// GET /DEVICE/CLUSTER/HEX delivers a ZCL frame, and the frames that the hub sends are printed.
const {EventEmitter} = require('events');
const http = require('http');
const path = require('path');
const {Zcl} = require('zigbee-herdsman');
const {Adapter} = require(path.join(path.dirname(require.resolve('zigbee-herdsman')), 'adapter/adapter.js'));

const nothing = async () => {};
const radio = Object.assign(new EventEmitter(), {
  hasZdoMessageOverhead: false,
  manufacturerID: 0,
  start: async () => 'resumed',
  stop: nothing,
  permitJoin: nothing,
  supportsBackup: async () => false,
  getCoordinatorIEEE: async () => '0x00124b0000000000',
  getCoordinatorVersion: async () => ({type: 'simulated', meta: {revision: 1}}),
  getNetworkParameters: async () => ({panID: 6754, extendedPanID: '0xdddddddddddddddd', channel: 11, nwkUpdateID: 0}),
  sendZdo: async () => { throw Error('no answer'); },
  sendZclFrameToEndpoint: async (ieee, device, endpoint, frame) => console.log('radio', device, JSON.stringify(frame.payload)),
  sendZclFrameToGroup: nothing,
  sendZclFrameToAll: nothing,
});
Adapter.create = async () => radio;

let sequence = 0;
http.createServer((request, response) => {
  const [, device, cluster, hex] = request.url.split('/');
  const data = Buffer.from(hex, 'hex');
  data[1] = ++sequence & 255;
  radio.emit('zclPayload', {
    clusterID: parseInt(cluster, 16), address: Number(device), header: Zcl.Header.fromBuffer(data), data,
    endpoint: 1, destinationEndpoint: 1, linkquality: 100, groupID: 0, wasBroadcast: false,
  });
  response.end();
}).listen(12701, '127.0.0.1').unref();
