import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { openOutput } from './log-output.js';
import { LogSink, type SinkFile } from './log-sink.js';
import { Logger } from './logger.js';

type Done = (error: NodeJS.ErrnoException | null, written: number) => void;

/** A file whose writes complete only when the test completes them. */
class SlowFile implements SinkFile {
  readonly writes: { text: string; done: Done }[] = [];
  readonly sync: string[] = [];
  isClosed = false;

  write(bytes: Uint8Array, done: Done): void {
    this.writes.push({ text: new TextDecoder().decode(bytes), done });
  }

  writeSync(bytes: Uint8Array): number {
    this.sync.push(new TextDecoder().decode(bytes));
    return bytes.length;
  }

  close(): void {
    this.isClosed = true;
  }
}

function failure(code: string): NodeJS.ErrnoException {
  return Object.assign(new Error(code), { code });
}

test('writes the first line immediately and batches those that arrive meanwhile', () => {
  const file = new SlowFile();
  const sink = new LogSink(file, () => undefined);
  for (const line of ['a\n', 'b\n', 'c\n']) sink.line(line);
  expect(file.writes.map((write) => write.text)).toEqual(['a\n']);
  file.writes[0]?.done(null, 2);
  expect(file.writes[1]?.text).toBe('b\nc\n');
});

test('continues after a short write', () => {
  const file = new SlowFile();
  const sink = new LogSink(file, () => undefined);
  sink.line('abc\n');
  file.writes[0]?.done(null, 1);
  expect(file.writes[1]?.text).toBe('bc\n');
});

test('drops lines over the limit while the reader is stalled, and logs their number', () => {
  const file = new SlowFile();
  let dropped = 0;
  const sink = new LogSink(file, (lines) => (dropped += lines), 10);
  sink.line('first\n');
  for (let i = 0; i < 7; i++) sink.line('12345\n');
  expect(dropped).toBe(6);
  file.writes[0]?.done(null, 6);
  expect(file.writes[1]?.text).toContain('"dropped log lines","count":6');
});

test('drops lines while the disk is full, and logs their number', () => {
  const file = new SlowFile();
  let dropped = 0;
  const sink = new LogSink(file, (lines) => (dropped += lines));
  for (const line of ['a\n', 'b\n', 'c\n']) sink.line(line);
  file.writes[0]?.done(null, 2);
  file.writes[1]?.done(failure('ENOSPC'), 0);
  expect(dropped).toBe(2);
  sink.line('d\n');
  expect(file.writes[2]?.text).toContain('d\n{"level":"warn","msg":"dropped log lines","count":2}');
});

test('keeps the count exact and starts a new line after repeated failures', () => {
  const file = new SlowFile();
  let dropped = 0;
  const sink = new LogSink(file, (lines) => (dropped += lines));
  sink.line('abc\n');
  file.writes[0]?.done(null, 1);
  file.writes[1]?.done(failure('ENOSPC'), 0);
  sink.line('d\n');
  expect(sink.pendingLines).toBe(1);
  file.writes[2]?.done(failure('ENOSPC'), 0);
  sink.line('e\n');
  expect(dropped).toBe(2);
  expect(file.writes[3]?.text).toBe('\ne\n{"level":"warn","msg":"dropped log lines","count":2}\n');
});

test('counts all lines as dropped once the reader has gone', () => {
  const file = new SlowFile();
  let dropped = 0;
  const sink = new LogSink(file, (lines) => (dropped += lines));
  sink.line('a\n');
  sink.line('b\n');
  file.writes[0]?.done(failure('EPIPE'), 0);
  sink.line('c\n');
  expect([file.writes.length, dropped]).toEqual([1, 3]);
  sink.prepareExit();
  expect(file.sync).toEqual([]);
});

test('close waits for pending writes', async () => {
  const file = new SlowFile();
  const sink = new LogSink(file, () => undefined);
  sink.line('a\n');
  let isClosed = false;
  sink.close(() => (isClosed = true));
  expect([isClosed, file.isClosed]).toEqual([false, false]);
  file.writes[0]?.done(null, 2);
  expect([isClosed, file.isClosed]).toEqual([true, true]);
  await new Promise<void>((done) => sink.close(done));
});

test('prepareExit writes the remaining lines without the event loop', () => {
  const file = new SlowFile();
  const sink = new LogSink(file, () => undefined);
  sink.line('in flight\n');
  sink.line('last\n');
  sink.prepareExit();
  expect(file.sync).toEqual(['last\n']);
});

test('after prepareExit, a line does not depend on the thread pool', () => {
  const file = new SlowFile();
  const sink = new LogSink(file, () => undefined);
  sink.prepareExit();
  sink.line('the reason\n');
  expect([file.writes, file.sync]).toEqual([[], ['the reason\n']]);
});

test('appends to a file, and reports one that cannot be opened', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-log-'));
  const path = join(folder, 'out.log');
  for (const line of ['one\n', 'two\n']) {
    const sink = new LogSink(openOutput(path), () => undefined);
    sink.line(line);
    await new Promise<void>((done) => sink.close(done));
  }
  expect(readFileSync(path, 'utf8')).toBe('one\ntwo\n');
  expect(() => openOutput(join(folder, 'no', 'such'))).toThrow('cannot open log output');
});

/** A named pipe and a descriptor that can read it. */
function pipe(): { path: string; reader: number } {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-log-'));
  const path = join(folder, 'pipe');
  execFileSync('mkfifo', [path]);
  // Open for reading and writing, so that the call does not wait for a writer.
  const reader = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  return { path, reader };
}

test('an unread pipe neither blocks the event loop nor loses lines within the limit', async () => {
  const { path, reader } = pipe();
  const sink = new LogSink(openOutput(path), () => undefined);
  const line = `${'x'.repeat(999)}\n`;
  for (let i = 0; i < 500; i++) sink.line(line);
  // A pipe holds 64 KiB, so the write must now be retried while the event loop keeps running.
  for (let turn = 0; turn < 100; turn++) await new Promise((next) => setImmediate(next));
  let isClosed = false;
  sink.close(() => (isClosed = true));
  const part = Buffer.alloc(64 * 1024);
  let got = 0;
  while (!isClosed || got < 500 * line.length) {
    await new Promise((next) => setImmediate(next));
    try {
      got += readSync(reader, part);
    } catch (error) {
      expect((error as NodeJS.ErrnoException).code).toBe('EAGAIN');
    }
  }
  expect(got).toBe(500 * line.length);
  closeSync(reader);
});

test('a named pipe retains lines for a reader that restarts', async () => {
  const { path, reader } = pipe();
  const sink = new LogSink(openOutput(path), () => undefined);
  closeSync(reader);
  sink.line('unread\n');
  await new Promise<void>((done) => sink.flush(done));
  const next = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const part = Buffer.alloc(100);
  expect(part.toString('utf8', 0, readSync(next, part))).toBe('unread\n');
  closeSync(next);
  await new Promise<void>((done) => sink.close(done));
});

test('a named pipe without a reader blocks neither the start nor the exit', async () => {
  const { path, reader } = pipe();
  closeSync(reader);
  const sink = new LogSink(openOutput(path), () => undefined);
  sink.prepareExit();
  sink.line(`${'x'.repeat(1024 * 1023)}\n`);
  expect(sink.isDead).toBe(true);
  await new Promise<void>((done) => sink.close(done));
});

test('after prepareExit, a slow reader receives the whole line', () => {
  const file = new SlowFile();
  let calls = 0;
  file.writeSync = (bytes) => {
    if (calls++ % 2 === 0) throw failure('EAGAIN');
    return SlowFile.prototype.writeSync.call(file, bytes.subarray(0, 4));
  };
  const sink = new LogSink(file, () => undefined);
  sink.prepareExit();
  sink.line('the reason\n');
  expect(file.sync.join('')).toBe('the reason\n');
});

test.each([
  [['full'], 1],
  [['full', 'other'], 0],
  [['full', 'stderr'], 1],
])('with the outputs %j, stderr receives a fatal error %i times', (outputs, times) => {
  const [stderr, full] = [new SlowFile(), new SlowFile()];
  full.writeSync = () => {
    throw failure('ENOSPC');
  };
  const files: Record<string, SinkFile> = { stderr, full };
  const open = (output: string): SinkFile => files[output] ?? new SlowFile();
  const logger = new Logger({ level: 'info', format: 'json', outputs, open });
  logger.prepareExit();
  logger.log('fatal', 'the reason');
  expect(stderr.sync.filter((line) => line.includes('the reason'))).toHaveLength(times);
});

test.each(['json', 'console'] as const)('a %s line omits the credentials of a URL', (format) => {
  const file = new SlowFile();
  const logger = new Logger({ level: 'info', format, outputs: ['stderr'], open: () => file });
  const url = 'http://ann:hunter2@proxy';
  logger.prepareExit();
  logger.log('warn', `cannot reach ${url}`, { url, urls: [url] });
  expect(file.sync.join().match(/http:[^ "\t]*/g)).toEqual(Array(3).fill('http://...@proxy'));
});
