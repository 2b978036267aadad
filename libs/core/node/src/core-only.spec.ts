/** Runs a member with real files and sockets, and without any optional feature. It imports only the core. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Status, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { ImportService, InsightService, KvService, V2Service } from '@conclave/wire';
import { call, start } from './testing/core-node.js';

const directory = mkdtempSync(join(tmpdir(), 'core-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('the core alone stores a key across a restart, and serves no optional RPC', async () => {
  const key = encodeUtf8('a');
  const first = await start(directory);
  try {
    await call(directory, KvService.put, { key, value: encodeUtf8('1') });
    const optional = [
      call(directory, V2Service.do, {}),
      call(directory, InsightService.tree, {}),
      call(directory, ImportService.step, {}),
    ];
    for (const result of await Promise.allSettled(optional)) {
      expect(result).toMatchObject({ reason: { code: Status.UNIMPLEMENTED } });
    }
  } finally {
    await first.stop();
  }
  const second = await start(directory);
  try {
    const { kvs } = await call(directory, KvService.range, { key });
    expect([second.opened.bootstrapped, kvs.map(({ value }) => decodeUtf8(value))]).toEqual([
      false,
      ['1'],
    ]);
  } finally {
    await second.stop();
  }
});
