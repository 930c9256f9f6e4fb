// kafkajs.js write|read BROKERS TOPIC COUNT PER_SECOND: writes the numbers from 0 on, or reads until it is ended. Prints
// a line of JSON for each record that was acknowledged or read, as Kafka's VerifiableProducer and VerifiableConsumer do.
// KAFKA_LOGIN has TLS and login as a JSON object of librdkafka's properties.
const { readFileSync } = require('fs')
const { Kafka, logLevel } = require('kafkajs')

function security(login) {
  const file = (key) => login[key] && readFileSync(login[key])
  const ssl = { ca: file('ssl.ca.location'), cert: file('ssl.certificate.location'), key: file('ssl.key.location') }
  const mechanism = login['sasl.mechanism']
  return { ssl, sasl: mechanism && { mechanism, username: login['sasl.username'], password: login['sasl.password'] } }
}

const [what, brokers, topic, count, perSecond] = process.argv.slice(2)
const login = process.env.KAFKA_LOGIN && security(JSON.parse(process.env.KAFKA_LOGIN))
const kafka = new Kafka({ brokers: brokers.split(','), clientId: 'kafkajs', logLevel: logLevel.WARN, ...login })
const print = (name, partition, offset, value) =>
  console.log(JSON.stringify({ name, partition, offset: Number(offset), value }))
const fail = (why) => {
  console.error(why)
  process.exit(1)
}

async function write() {
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  const began = Date.now()
  const atOnce = 10
  for (let next = 0; next < Number(count); next += atOnce) {
    const partition = (next / atOnce) % 3
    const values = Array.from({ length: atOnce }, (_, i) => String(next + i))
    const [answer] = await producer.send({ topic, messages: values.map((value) => ({ partition, value })) })
    values.forEach((value, i) => print('producer_send_success', partition, Number(answer.baseOffset) + i, value))
    const due = began + ((next + atOnce) * 1000) / Number(perSecond)
    if (due > Date.now()) await new Promise((done) => setTimeout(done, due - Date.now()))
  }
  await producer.disconnect()
}

async function read() {
  const consumer = kafka.consumer({ groupId: topic, sessionTimeout: 10000 })
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || fail(payload.error))
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  process.on('SIGTERM', () => consumer.disconnect().then(() => process.exit(0)))
  await consumer.run({
    autoCommitInterval: 500,
    eachMessage: async ({ partition, message }) =>
      print('record_data', partition, message.offset, message.value.toString())
  })
}

;(what === 'write' ? write() : read()).catch(fail)
