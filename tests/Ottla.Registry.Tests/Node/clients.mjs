// node clients.mjs BROKERS REGISTRY_URLS VERSION
// Writes records with version 1 or 2 of each schema, and reads all records back with clients that have nothing cached.
import assert from 'node:assert/strict';
import { create, createFileRegistry, createMutableRegistry, fromJson, toJson } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, file_google_protobuf_timestamp as timestampFile } from '@bufbuild/protobuf/wkt';
import confluent from '@confluentinc/schemaregistry';
import { SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry';
import kafkajs from 'kafkajs';

const [brokers, urls] = process.argv.slice(2, 4).map(list => list.split(','));
const version = Number(process.argv[4]);
const kafka = new kafkajs.Kafka({ clientId: 'clients', brokers, logLevel: kafkajs.logLevel.NOTHING, connectionTimeout: 30_000, retry: { retries: 20 } });

const field = (name, number, type, more) => ({ name, jsonName: name, number, type, label: 1, ...more });
const [string, message, int32] = [9, 11, 5];

/** What protoc would generate for a file with a nested message, a map, and two imports. */
function lineType() {
  const money = create(FileDescriptorProtoSchema, {
    name: 'shop/money.proto', package: 'shop', syntax: 'proto3', messageType: [{ name: 'Money', field: [field('cents', 1, int32)] }],
  });
  const order = create(FileDescriptorProtoSchema, {
    name: 'shop/order.proto', package: 'shop', syntax: 'proto3', dependency: [money.name, timestampFile.proto.name], options: { javaPackage: 'shop' },
    messageType: [{
      name: 'Order',
      field: [field('tags', 1, message, { label: 3, typeName: '.shop.Order.TagsEntry' })],
      nestedType: [
        { name: 'TagsEntry', options: { mapEntry: true }, field: [field('key', 1, string), field('value', 2, string)] },
        {
          name: 'Line',
          field: [
            field('item', 1, string),
            field('price', 2, message, { typeName: '.shop.Money' }),
            field('at', 3, message, { typeName: '.google.protobuf.Timestamp' }),
            ...version > 1 ? [field('note', 4, string)] : [],
          ],
        },
      ],
    }],
  });
  return createFileRegistry(order, name => name === money.name ? money : timestampFile).getMessage('shop.Order.Line');
}

const lineOf = at => ({ item: 'tea', price: { cents: 250 }, at: '1970-01-01T00:00:05Z', ...at > 1 && { note: 'new' } });
const newClient = () => new confluent.SchemaRegistryClient({ baseURLs: urls, createAxiosDefaults: { proxy: false } });

async function confluentRecords() {
  const type = lineType();
  const config = { autoRegisterSchemas: true, registry: createMutableRegistry(type) };
  return [await new confluent.ProtobufSerializer(newClient(), confluent.SerdeType.VALUE, config).serialize('confluent', fromJson(type, lineOf(version)))];
}

async function kafkajsRecords() {
  const registry = new SchemaRegistry({ host: urls.at(-1) });
  const isNew = version > 1;
  const schemas = {
    [SchemaType.AVRO]: JSON.stringify({
      type: 'record', name: 'R', namespace: 'shop', fields: [{ name: 'n', type: 'int' }, ...isNew ? [{ name: 'o', type: 'int', default: 0 }] : []],
    }),
    [SchemaType.JSON]: JSON.stringify({ type: 'object', properties: { n: { type: 'integer' }, ...isNew && { o: { type: 'integer' } } }, additionalProperties: false }),
    [SchemaType.PROTOBUF]: `syntax = "proto3"; package shop; message R { int32 n = 1; ${isNew ? 'int32 o = 2;' : ''} }`,
  };
  const values = [];
  for (const [type, schema] of Object.entries(schemas)) {
    const { id } = await registry.register({ type, schema }, { subject: `kafkajs-${type}` });
    assert.equal(await registry.getLatestSchemaId(`kafkajs-${type}`), id);
    assert.equal(await registry.getRegistryIdBySchema(`kafkajs-${type}`, { type, schema }), id);
    values.push(await registry.encode(id, { n: version }));
  }
  await assert.rejects(registry.register({ type: SchemaType.AVRO, schema: '{"type":"record","name":"Other","fields":[]}' }, { subject: 'kafkajs-AVRO' }), /incompatible/);
  return values;
}

/** A retry after a failover can write a record twice, so it reads until it has enough different ones. */
async function read(topic, count) {
  const consumer = kafka.consumer({ groupId: `${topic}-${version}`, maxWaitTimeInMs: 100 });
  const values = new Map();
  await consumer.subscribe({ topic, fromBeginning: true });
  await new Promise((resolve, reject) => consumer.run({
    eachMessage: async ({ message: { value } }) => { if (values.set(value.toString('hex'), value).size === count) resolve(); },
  }).catch(reject));
  await consumer.disconnect();
  return [...values.values()];
}

const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
await producer.connect();
await producer.send({ topic: 'confluent', messages: (await confluentRecords()).map(value => ({ value })) });
await producer.send({ topic: 'kafkajs', messages: (await kafkajsRecords()).map(value => ({ value })) });
await producer.disconnect();

const deserializer = new confluent.ProtobufDeserializer(newClient(), confluent.SerdeType.VALUE, {});
for (const [at, value] of (await read('confluent', version)).entries()) {
  const line = await deserializer.deserialize('confluent', value);
  assert.equal(line.$typeName, 'shop.Order.Line');
  assert.deepEqual(toJson(lineType(), create(lineType(), { ...line, $typeName: undefined })), lineOf(at + 1));
}
const registry = new SchemaRegistry({ host: urls[0] });
for (const [at, value] of (await read('kafkajs', 3 * version)).entries()) assert.equal((await registry.decode(value)).n, Math.floor(at / 3) + 1);
console.log(`read ${version} versions`);
process.exit(0);
