// Prints the model, the description and the `exposes` of every device that Zigbee2MQTT knows, as JSON.
// Usage: node zigbee_models.js FOLDER_OF_ZIGBEE_HERDSMAN_CONVERTERS
const folder = process.argv[2];
const { prepareDefinition } = require(`${folder}/dist/index.js`);

const models = require(`${folder}/dist/devices/index.js`).default.map(prepareDefinition).map((one) => ({
  model: one.model,
  description: one.description,
  exposes: typeof one.exposes === 'function' ? one.exposes({ isDummyDevice: true }, {}) : one.exposes,
}));
process.stdout.write(JSON.stringify(models));
