import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WalWriter } from '../../testing/wal-writer.js';
import { hasEntriesAfter } from './late-entries.js';

const dataDir = fs.mkdtempSync(join(tmpdir(), 'late-entries-'));
afterAll(() => fs.rmSync(dataDir, { recursive: true }));

test("finds etcd's last entry, even if it is not in the newest file", () => {
  const found = (): number[] => [25, 26, 27].filter((index) => hasEntriesAfter(dataDir, index));
  expect(found).toThrow('no etcd WAL files');
  const wal = new WalWriter(join(dataDir, 'member/wal')).entry(26, 1).write();
  expect(found()).toEqual([25]);
  wal.cut(27).write();
  expect(found()).toEqual([25]);
  wal.entry(27, 1).write();
  expect(found()).toEqual([25, 26]);
});
