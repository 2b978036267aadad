import { bytes, json, type StandardSchema, text } from '../index.js';

const utf8 = (value: string): Uint8Array => new TextEncoder().encode(value);

/** An asynchronous schema that converts `port` from a string or a number to a number. */
const port: StandardSchema<{ port: number | string }, { port: number }> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    async validate(value) {
      const parsed = Number((value as { port: unknown }).port);
      if (parsed > 0) return { value: { port: parsed } };
      return {
        issues: [{ message: 'invalid port', path: ['port', { key: 0 }] }, { message: 'bad' }],
      };
    },
  },
};

test('the text codec validates UTF-8, and the bytes codec passes values through', () => {
  expect(text.decode(utf8('ä'))).toBe('ä');
  expect(() => text.decode(new Uint8Array([0xff]))).toThrow('not valid');
  const some = new Uint8Array([0, 0xff]);
  expect(bytes.decode(some)).toBe(some);
  expect(bytes.encode(some)).toBe(some);
});

test('the JSON codec round-trips values and rejects invalid ones', async () => {
  expect(await json().decode(utf8('{"a":[1]}'))).toEqual({ a: [1] });
  expect(await json().encode({ a: [1] })).toBe('{"a":[1]}');
  await expect(json().encode(undefined)).rejects.toThrow('cannot encode undefined as JSON');
  await expect(json().decode(utf8('{'))).rejects.toThrow(SyntaxError);
});

test("decode returns the schema's output, or reports each issue with its path", async () => {
  const codec = json(port);
  expect(await codec.decode(utf8('{"port":"80"}'))).toEqual({ port: 80 });
  await expect(codec.decode(utf8('{"port":-1}'))).rejects.toThrow('port.0: invalid port; bad');
});

test("encode validates the value and stores the schema's input", async () => {
  const codec = json(port);
  expect(await codec.encode({ port: '80' })).toBe('{"port":"80"}');
  await expect(codec.encode({ port: 0 })).rejects.toThrow('invalid port');
});
