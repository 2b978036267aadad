import { hkdfSync, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { crc32c, onLargeAllocation } from '@conclave/base';
import { MemoryStore } from '../testing/memory-store.js';
import { type BackupKey, readBackupKey } from './backup-key.js';
import { readObject, sealObject } from './envelope.js';
import type { ObjectError } from './object-store.js';

const MIB = 1024 * 1024;
const HEADER_BYTES = 34;
const TEXT = Buffer.from('a secret value, a secret value');

function keyOf(content: string | Uint8Array): BackupKey {
  const file = path.join(fs.mkdtempSync(path.join(tmpdir(), 'key-')), 'key');
  fs.writeFileSync(file, content);
  return readBackupKey(file);
}

const KEY = keyOf('a'.repeat(32));

function open(sealed: Uint8Array, key: BackupKey | null, name = 'x'): Promise<Uint8Array> {
  const store = new MemoryStore();
  store.objects.set(name, sealed);
  return readObject(store, name, key);
}

function codeOf(...args: Parameters<typeof open>): Promise<string> {
  return open(...args).then(
    () => 'ok',
    (error: ObjectError) => error.code,
  );
}

describe.each([
  ['without a key', null],
  ['with a key', KEY],
])('%s', (_, key) => {
  test.each([0, 1, MIB, MIB + 1])('returns %i bytes unchanged', async (bytes) => {
    const data = randomBytes(bytes);
    expect(data.equals(await open(await sealObject('x', data, key), key))).toBe(true);
  });

  test('compresses a stream whose source reuses its buffer', async () => {
    async function* source(): AsyncIterable<Uint8Array> {
      const buffer = Buffer.alloc(400_000);
      for (let i = 0; i < 4; i++) yield buffer.fill(i);
    }
    const store = new MemoryStore();
    await store.create('x', await sealObject('x', source(), key));
    expect(store.objects.get('x')?.length).toBeLessThan(20_000);
    const expected = Buffer.concat([0, 1, 2, 3].map((i) => Buffer.alloc(400_000, i)));
    expect(expected.equals(await readObject(store, 'x', key))).toBe(true);
  });

  test('detects every changed byte and every truncation, and never blames the key', async () => {
    const sealed = await sealObject('x', TEXT, key);
    for (let at = 0; at < sealed.length; at++) {
      const changed = Uint8Array.from(sealed, (byte, i) => (i === at ? byte ^ 1 : byte));
      expect(await codeOf(changed, key)).toMatch(/^(damaged|truncated)$/);
      expect(await codeOf(sealed.subarray(0, at), key)).toBe('truncated');
    }
    expect(await codeOf(Buffer.concat([sealed, Buffer.of(0)]), key)).toBe('damaged');
  });

  test('detects a renamed object and a missing frame', async () => {
    const sealed = Buffer.from(await sealObject('x', Buffer.alloc(MIB + 1), key));
    await expect(open(sealed, key, 'y')).rejects.toThrow('backup object "y" is damaged');
    const second = HEADER_BYTES + 4 + sealed.readUInt32BE(HEADER_BYTES) + 16;
    expect(await codeOf(sealed.subarray(0, second), key)).toBe('truncated');
    const skipped = Buffer.concat([sealed.subarray(0, HEADER_BYTES), sealed.subarray(second)]);
    expect(await codeOf(skipped, key)).toBe('damaged');
  });
});

test('reports a wrong, missing or unexpected key', async () => {
  const sealed = await sealObject('x', TEXT, KEY);
  expect(Buffer.from(sealed).includes('secret')).toBe(false);
  expect(await sealObject('x', TEXT, KEY)).not.toEqual(sealed);
  expect(await codeOf(sealed, keyOf('b'.repeat(32)))).toBe('wrong-key');
  expect(await codeOf(sealed, null)).toBe('key-required');
  expect(await codeOf(await sealObject('x', TEXT, null), KEY)).toBe('not-encrypted');
});

test('reports a newer format', async () => {
  const sealed = Buffer.from(await sealObject('x', TEXT, null));
  sealed[4] = 2;
  sealed.writeUInt32BE(crc32c(sealed.subarray(0, HEADER_BYTES - 4)), HEADER_BYTES - 4);
  expect(await codeOf(sealed, null)).toBe('newer-format');
});

test('encrypts with the first key of a file and decrypts with any', async () => {
  const rotated = keyOf(`${'b'.repeat(32)}\r\n\n${'a'.repeat(32)}\n`);
  expect(await codeOf(await sealObject('x', TEXT, KEY), rotated)).toBe('ok');
  expect(await codeOf(await sealObject('x', TEXT, rotated), KEY)).toBe('wrong-key');
});

test('accepts a binary key file, and rejects a short or missing one', () => {
  const binary = Buffer.from(Array.from({ length: 32 }, (_, i) => i));
  expect(keyOf(binary)[0].bytes).toEqual(binary);
  for (const content of ['', 'password\n']) expect(() => keyOf(content)).toThrow('openssl rand');
  expect(() => readBackupKey(path.join(tmpdir(), 'absent'))).toThrow(
    /file: ENOENT: no such file or directory;/,
  );
});

describe('a key file as an editor saves it', () => {
  const [line, other] = ['k'.repeat(32), 'o'.repeat(32)];
  const data = Buffer.from('data');
  /** Stored objects may use the whole content of a file that is not plain ASCII. */
  function undecodedKey(bytes: Buffer): BackupKey {
    return [{ id: Buffer.from(hkdfSync('sha256', bytes, '', 'conclave backup key id', 8)), bytes }];
  }

  test.each([
    ['a byte order mark', line, Buffer.from(`\ufeff${line}\r\n`)],
    ['UTF-16', line, Buffer.from(`\ufeff${line}\r\n`, 'utf16le')],
    ['big-endian UTF-16', line, Buffer.from(line, 'utf16le').swap16()],
    ['an umlaut and a blank line', `ü${line}`, Buffer.from(`ü${line}\n\n`)],
  ])(
    'with %s is interchangeable with its text, and opens objects that used its bytes',
    async (_, text, saved) => {
      const [plain, edited, earlier] = [keyOf(text), keyOf(saved), undecodedKey(saved)];
      for (const [sealing, opening] of [
        [plain, edited],
        [edited, plain],
        [earlier, edited],
        [earlier, plain],
        [edited, earlier],
      ] as const) {
        expect(await codeOf(await sealObject('x', data, sealing), opening)).toBe('ok');
      }
      expect(await codeOf(await sealObject('x', data, edited), keyOf(other))).toBe('wrong-key');
    },
  );

  test('in UTF-16 without a byte order mark has one key per line', async () => {
    const saved = Buffer.from(`${line}\r\n${other}\r\n`, 'utf16le');
    expect(await codeOf(await sealObject('x', data, keyOf(saved)), keyOf(line))).toBe('ok');
    expect(await codeOf(await sealObject('x', data, keyOf(other)), keyOf(saved))).toBe('ok');
  });

  test('with several keys encrypts with the first, and opens objects that used its bytes', async () => {
    const saved = Buffer.from(`\ufeff${line}\r\n${other}\r\n`);
    expect(await codeOf(await sealObject('x', data, keyOf(saved)), keyOf(line))).toBe('ok');
    for (const sealing of [keyOf(other), undecodedKey(saved)]) {
      expect(await codeOf(await sealObject('x', data, sealing), keyOf(saved))).toBe('ok');
    }
  });
});

test('lets a server make space before it copies each large frame', async () => {
  const listener = jest.fn();
  onLargeAllocation(listener);
  try {
    const sealed = await sealObject('x', randomBytes(2 * 2 ** 20), null);
    expect(listener).toHaveBeenCalledTimes(2);
    await open(sealed, null);
    expect(listener).toHaveBeenCalledTimes(4);
  } finally {
    onLargeAllocation(null);
  }
});
