import { type EngineRow, encodeUtf8 } from '@conclave/base';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { RowParser, STREAM_START } from '../rows/row-stream.js';
import type { Backup } from './backup.js';
import { BackupRowReader } from './backup-reader.js';

const ROWS = Array.from({ length: 500 }, (_, i) => ({
  key: encodeUtf8(`k${String(i).padStart(3, '0')}`),
  value: new Uint8Array(i % 40).fill(i),
}));

test.each([1, 700, 1 << 20])('a slow caller receives every row in chunks of %i bytes', (bytes) => {
  const tasks = new TaskQueue();
  const snapshot = MemoryEngine.of(tasks, ROWS).snapshot();
  const backup = { snapshot, enter: () => undefined, leave: () => undefined } as unknown as Backup;
  const reader = new BackupRowReader(backup, bytes, (_, resume) => tasks.yieldTo(resume));
  const parser = new RowParser(STREAM_START, 1_000);
  const received: EngineRow[] = [];
  for (let isOver = false; !isOver; tasks.run()) {
    reader.read((failure, chunk) => {
      expect(failure).toBeNull();
      const parsed = chunk && parser.push(chunk);
      if (parsed?.ok) received.push(...parsed.rows);
      else isOver = true;
      expect(parser.atRowBoundary).toBe(true);
    });
  }
  expect([received, reader.rows]).toEqual([ROWS, ROWS.length]);
});
