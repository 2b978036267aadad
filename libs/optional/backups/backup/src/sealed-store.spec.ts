import { promisify } from 'node:util';
import { NO_PROBE } from '@conclave/base';
import { SealedStore } from './sealed-store.js';
import { sealObject } from './store/index.js';
import { MemoryStore } from './testing/memory-store.js';

test('a check distinguishes intact, altered, truncated and missing objects', async () => {
  const memory = new MemoryStore();
  const store = new SealedStore(memory, null, NO_PROBE);
  const check = promisify(store.check.bind(store));
  expect(await check('a')).toBeNull();
  const sealed = await sealObject('a', new Uint8Array(100), null);
  await memory.replace('a', sealed);
  expect(await check('a')).toEqual({ bytes: sealed.length, damage: null });
  await memory.replace('a', sealed.subarray(0, -1));
  expect(await check('a')).toMatchObject({ damage: 'backup object "a" is truncated' });
  await memory.replace(
    'a',
    sealed.map((byte, at) => (at === 40 ? byte ^ 1 : byte)),
  );
  expect(await check('a')).toMatchObject({ damage: expect.stringContaining('is damaged') });
});
