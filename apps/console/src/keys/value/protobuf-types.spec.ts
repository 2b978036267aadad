import { create, toBinary } from '@bufbuild/protobuf';
import { FieldDescriptorProto_Type, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { encodeUtf8 } from '@conclave/base';
import { MessageTypes } from './protobuf-types.js';

const { STRING, INT64 } = FieldDescriptorProto_Type;
const SET = create(FileDescriptorSetSchema, {
  file: [
    {
      name: 'app.proto',
      package: 'k8s.io.api.core.v1',
      syntax: 'proto3',
      messageType: [
        { name: 'Name', field: [{ name: 'text', number: 1, type: STRING }] },
        {
          name: 'Pod',
          field: [
            { name: 'name', number: 1, type: STRING },
            { name: 'size', number: 2, type: INT64 },
          ],
        },
      ],
    },
  ],
});
const VALUE = Uint8Array.of(10, 3, ...encodeUtf8('web'), 16, 150, 1);

test('decodes a message with the type that declares its fields', () => {
  const types = new MessageTypes(toBinary(FileDescriptorSetSchema, SET));
  expect(types.names).toEqual(['k8s.io.api.core.v1.Name', 'k8s.io.api.core.v1.Pod']);
  expect(types.guess(VALUE)).toBe('k8s.io.api.core.v1.Pod');
  expect(types.toJsonText('k8s.io.api.core.v1.Pod', VALUE)).toBe(
    '{\n  "name": "web",\n  "size": "150"\n}',
  );
  expect(types.toJsonText('k8s.io.api.core.v1.Pod', VALUE.subarray(1))).toBeNull();
  const object = { apiVersion: 'v1', kind: 'Pod', raw: VALUE, contentType: '' };
  expect(types.typeOfObject(object)).toBe('k8s.io.api.core.v1.Pod');
});

test('rejects an invalid descriptor set with a hint', () => {
  for (const file of [encodeUtf8('syntax = "proto3";'), new Uint8Array()]) {
    expect(() => new MessageTypes(file)).toThrow('protoc --descriptor_set_out');
  }
});

test('reads a descriptor set from a file, and refuses an oversized file unread', async () => {
  const file = new Blob([toBinary(FileDescriptorSetSchema, SET)]);
  expect((await MessageTypes.read(file)).names).not.toEqual([]);
  await expect(MessageTypes.read({ size: 2 ** 26 + 1 } as Blob)).rejects.toThrow('64 MiB');
});
