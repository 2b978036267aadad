import { type EngineRow, encodeUtf8 } from '@conclave/base';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { RowParser, STREAM_START } from '../rows/row-stream.js';
import { NO_THROTTLE } from '../types.js';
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

test.each([
  { cause: 'an abort', failure: 'the backup was aborted' },
  { cause: 'a read error', failure: 'EIO: i/o error' },
])('$cause is not reported as the end of the rows', ({ cause, failure }) => {
  const tasks = new TaskQueue();
  const engine = MemoryEngine.of(tasks, ROWS);
  const leave = jest.fn();
  const backup = { snapshot: engine.snapshot(), enter: jest.fn(), leave } as unknown as Backup;
  const reader = new BackupRowReader(backup, 700, NO_THROTTLE);
  const failures: unknown[] = [];
  const read = (): void => reader.read((text) => void failures.push(text));
  if (cause === 'a read error') engine.fail({ code: 'EIO', message: 'i/o error' });
  read();
  if (cause === 'a read error') tasks.run();
  reader.abort();
  read();
  expect(leave).toHaveBeenCalledTimes(cause === 'a read error' ? 1 : 0);
  tasks.run();
  expect(failures).toEqual([failure, 'the backup was aborted']);
  expect(leave).toHaveBeenCalledTimes(1);
});
