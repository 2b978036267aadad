import { type EngineOp, encodeUtf8 } from '@conclave/base';
import { MemoryEngine } from './memory-engine.js';
import { TaskQueue } from './task-queue.js';

const put = (key: string, value: string): EngineOp => ({
  type: 'put',
  key: encodeUtf8(key),
  value: encodeUtf8(value),
});

function setup() {
  const tasks = new TaskQueue();
  const engine = new MemoryEngine(tasks);
  const write = (...ops: EngineOp[]): void => {
    let finished = false;
    engine.write(ops, (failure) => {
      expect(failure).toBeNull();
      finished = true;
    });
    expect(finished).toBe(false);
    tasks.run();
    expect(finished).toBe(true);
  };
  const flush = (): void => {
    engine.flush(() => {});
    tasks.run();
  };
  const show = (): string =>
    engine
      .dump()
      .map((row) => `${Buffer.from(row.key)}=${Buffer.from(row.value)}`)
      .join(' ');
  return { turns: tasks, engine, write, flush, show };
}

test('a batch applies its operations in order, and rows are returned in key order', () => {
  const { write, show } = setup();
  write(put('b', '1'), put('a', '2'), put('c', '3'));
  write({ type: 'delete-range', lo: encodeUtf8('b'), hi: encodeUtf8('c') }, put('d', '4'));
  expect(show()).toBe('a=2 c=3 d=4');
});

test('a crash reverts to the last completed flush', () => {
  const { turns: tasks, engine, write, flush, show } = setup();
  write(put('a', '1'));
  flush();
  write(put('a', '2'), put('b', '2'));
  engine.flush(() => {
    throw new Error('must not complete');
  });
  engine.crash();
  tasks.run();
  expect(show()).toBe('a=1');
});

test('a flush covers only the writes that completed before it was called', () => {
  const { turns: tasks, engine, write, show } = setup();
  write(put('a', '1'));
  engine.flush(() => {});
  engine.write([put('a', '2')], () => {});
  tasks.run();
  expect(show()).toBe('a=2');
  engine.crash();
  expect(show()).toBe('a=1');
});

test('a snapshot does not see later writes', () => {
  const { turns: tasks, engine, write } = setup();
  write(put('a', '1'));
  const snapshot = engine.snapshot();
  write(put('a', '2'), put('b', '2'));
  const seen: string[] = [];
  snapshot.scan(new Uint8Array(0), null, 10, (_failure, rows) => {
    for (const row of rows) seen.push(`${Buffer.from(row.key)}=${Buffer.from(row.value)}`);
  });
  tasks.run();
  expect(seen).toEqual(['a=1']);
  snapshot.release();
  expect(engine.openSnapshots).toBe(0);
});

test('a second batch in flight fails an assertion', () => {
  const { engine } = setup();
  engine.write([], () => {});
  expect(() => engine.write([], () => {})).toThrow('one batch in flight');
});
