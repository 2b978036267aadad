import { bytes, json, type StandardSchema, text } from '../index.js';

const utf8 = (value: string): Uint8Array => new TextEncoder().encode(value);

/** Takes a number as text or number, gives a number, and takes its time. */
const port: StandardSchema<{ port: number | string }, { port: number }> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    async validate(value) {
      const said = Number((value as { port: unknown }).port);
      if (said > 0) return { value: { port: said } };
      return {
        issues: [{ message: 'is no port', path: ['port', { key: 0 }] }, { message: 'bad' }],
      };
    },
  },
};

test('text and bytes are what they were', () => {
  expect(text.decode(utf8('ä'))).toBe('ä');
  expect(() => text.decode(new Uint8Array([0xff]))).toThrow('not valid');
  const some = new Uint8Array([0, 0xff]);
  expect(bytes.decode(some)).toBe(some);
  expect(bytes.encode(some)).toBe(some);
});

test('JSON without a schema is as it is; what JSON cannot say is refused', async () => {
  expect(await json().decode(utf8('{"a":[1]}'))).toEqual({ a: [1] });
  expect(await json().encode({ a: [1] })).toBe('{"a":[1]}');
  await expect(json().encode(undefined)).rejects.toThrow('cannot encode undefined as JSON');
  await expect(json().decode(utf8('{'))).rejects.toThrow(SyntaxError);
});

test('a schema gives what it makes of a value, and says what is wrong and where', async () => {
  const codec = json(port);
  expect(await codec.decode(utf8('{"port":"80"}'))).toEqual({ port: 80 });
  await expect(codec.decode(utf8('{"port":-1}'))).rejects.toThrow('port.0: is no port; bad');
});

test('what does not fit is not written, and what fits is written as it was given', async () => {
  const codec = json(port);
  expect(await codec.encode({ port: '80' })).toBe('{"port":"80"}');
  await expect(codec.encode({ port: 0 })).rejects.toThrow('is no port');
});
