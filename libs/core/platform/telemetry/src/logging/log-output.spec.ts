import {
  existsSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { isLogFile, openJournal, openOutput } from './log-output.js';
import { NO_ROTATION, RotatingFile, readLogRotation } from './log-rotation.js';
import { LogSink } from './log-sink.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'conclave-output-'));
});

const write = (file: RotatingFile, text: string): Promise<unknown> =>
  new Promise((done) => file.write(Buffer.from(text), done));

linuxOnly(test)('sends lines to the journal with the program name and their priority', async () => {
  const path = join(folder, 'journal');
  const server = createServer();
  await new Promise<void>((done) => server.listen(path, done));
  const received = new Promise<string>((done) => {
    server.once('connection', (socket) => {
      let text = '';
      socket.on('data', (part) => (text += String(part)));
      socket.on('end', () => done(text));
    });
  });
  const sink = new LogSink(openJournal(path), () => undefined);
  sink.line('one\n', 'warn');
  sink.line('two\n', 'fatal');
  await new Promise<void>((done) => sink.close(done));
  const [name, ...rest] = (await received).split('\n');
  expect(name).toMatch(/^[\w-]+$/);
  expect(rest).toEqual(['', '6', '1', '0', '0', '0', '<4>one', '<2>two', '']);
  server.close();
});

linuxOnly(test)('throws if the journal socket is missing', () => {
  expect(() => openJournal(join(folder, 'none'))).toThrow('connect ENOENT');
});

test('only paths count as files', () => {
  const outputs = ['default', 'stderr', 'stdout', 'systemd/journal', '/var/log/x', 'x.log'];
  expect(outputs.filter(isLogFile)).toEqual(['/var/log/x', 'x.log']);
});

describe('rotation', () => {
  const rotation = { bytesMax: 10, ageMsMax: 0, backupsMax: 0, localTime: false, compress: false };
  const START_MS = Date.UTC(2026, 0, 31, 8, 30, 0, 7);

  test('renames a full file with a timestamp, at a line boundary', async () => {
    const file = new RotatingFile(join(folder, 'a.log'), rotation, () => START_MS);
    for (const text of ['12345', '6789\n', 'abcdef\n', 'g\n']) await write(file, text);
    file.close();
    await file.cleanedUp;
    expect(readdirSync(folder).sort()).toEqual(['a-2026-01-31T08-30-00.007.log', 'a.log']);
    expect(readFileSync(join(folder, 'a-2026-01-31T08-30-00.007.log'), 'utf8')).toBe('123456789\n');
    expect(readFileSync(join(folder, 'a.log'), 'utf8')).toBe('abcdef\ng\n');
  });

  test('creates the file again after another program has renamed or deleted it', async () => {
    const [name, renamed] = [join(folder, 'a.log'), join(folder, 'a.log.1')];
    const file = new RotatingFile(name, NO_ROTATION);
    await write(file, 'one\n');
    renameSync(name, renamed);
    await write(file, 'two\n');
    expect([renamed, name].map((one) => readFileSync(one, 'utf8'))).toEqual(['one\n', 'two\n']);
    rmSync(name);
    await write(file, 'three\n');
    file.close();
    expect(readFileSync(name, 'utf8')).toBe('three\n');
  });

  test('repeats a line that reached a renamed file just before its deletion', async () => {
    const [name, renamed] = [join(folder, 'a.log'), join(folder, 'a.log.1')];
    const file = new RotatingFile(name, NO_ROTATION);
    // The rest of a line always goes to the open file, like a write that races with the rename.
    await write(file, 'one');
    renameSync(name, renamed);
    const rewritten = new Promise<void>((resolve) => {
      const sink = new LogSink(
        {
          write: (bytes, done, repeat) =>
            file.write(
              bytes,
              (error, written) => {
                done(error, written);
                if (existsSync(renamed)) rmSync(renamed);
                else resolve();
              },
              repeat,
            ),
          writeSync: (bytes) => file.writeSync(bytes),
          close: () => file.close(),
        },
        () => undefined,
      );
      sink.line('two\n');
    });
    await rewritten;
    file.close();
    expect(readFileSync(name, 'utf8')).toBe('two\n');
  });

  test('fails a write that would be lost in a deleted directory', async () => {
    const file = new RotatingFile(join(folder, 'a', 'b.log'), NO_ROTATION);
    rmSync(join(folder, 'a'), { recursive: true });
    const error = await new Promise((resolve) => file.write(Buffer.from('one\n'), resolve));
    file.close();
    expect(error).toMatchObject({ code: 'EIO' });
  });

  test('creates missing directories', async () => {
    const file = new RotatingFile(join(folder, 'a', 'b', 'c.log'), rotation);
    file.close();
    await file.cleanedUp;
    expect(readdirSync(join(folder, 'a', 'b'))).toEqual(['c.log']);
  });

  linuxOnly(test)('throws if a directory cannot be created', () => {
    expect(() => new RotatingFile('/proc/conclave/a.log', rotation)).toThrow('ENOENT');
  });

  test('counts the existing contents of the file', async () => {
    writeFileSync(join(folder, 'a.log'), '12345678\n');
    const file = openOutput(join(folder, 'a.log'), rotation) as RotatingFile;
    await write(file, 'abc\n');
    file.close();
    await file.cleanedUp;
    expect(readFileSync(join(folder, 'a.log'), 'utf8')).toBe('abc\n');
    expect(readdirSync(folder)).toHaveLength(2);
  });

  test('retains and compresses the configured number of backups, and ignores other files', async () => {
    writeFileSync(join(folder, 'a-notes.log'), 'mine');
    let nowMs = START_MS;
    const settings = { ...rotation, backupsMax: 2, compress: true };
    const file = new RotatingFile(join(folder, 'a.log'), settings, () => nowMs);
    for (const text of ['line one\n', 'line two\n', 'line three\n', 'line four\n', 'line five\n']) {
      await write(file, text);
      await file.cleanedUp;
      nowMs += 1_000;
    }
    file.close();
    const kept = ['a-2026-01-31T08-30-03.007.log.gz', 'a-2026-01-31T08-30-04.007.log.gz'];
    expect(readdirSync(folder).sort()).toEqual([...kept, 'a-notes.log', 'a.log']);
    const texts = kept.map((name) => gunzipSync(readFileSync(join(folder, name))).toString());
    expect(texts).toEqual(['line three\n', 'line four\n']);
  });

  test('deletes backups by age', async () => {
    writeFileSync(join(folder, 'a-2026-01-29T08-30-00.000.log'), 'old');
    writeFileSync(join(folder, 'a-2026-01-31T08-00-00.000.log'), 'new');
    const settings = { ...rotation, ageMsMax: 86_400_000 };
    const file = new RotatingFile(join(folder, 'a.log'), settings, () => START_MS);
    await file.cleanedUp;
    file.close();
    expect(readdirSync(folder).sort()).toEqual(['a-2026-01-31T08-00-00.000.log', 'a.log']);
  });

  test('reads the JSON settings of etcd in any letter case', () => {
    expect(
      readLogRotation('{"maxsize": 1, "MaxAge": 2, "maxbackups": 3, "compress": true}'),
    ).toEqual({
      bytesMax: 1024 * 1024,
      ageMsMax: 172_800_000,
      backupsMax: 3,
      localTime: false,
      compress: true,
    });
    expect(readLogRotation('{}')).toMatchObject({ bytesMax: 100 * 1024 * 1024, backupsMax: 0 });
  });

  test.each([
    ['{"maxsize": true}', 'invalid log rotation config: maxsize'],
    ['{"compress": 1}', 'invalid log rotation config: localtime and compress'],
    ['{"maxsize": -1}', 'invalid log rotation config'],
    ['[]', 'invalid log rotation config'],
    ['{', 'improperly formatted log rotation config'],
  ])('rejects %s', (json, text) => {
    expect(readLogRotation(json)).toContain(text);
  });
});
