import * as fs from 'node:fs';
import * as path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { UncachedReader } from '../files/uncached-reader.js';
import { checkEntries, close, drive, logPath, makeLog, openAt } from '../testing/log-driver.js';
import { outcome, temporaryDirectory } from '../testing/temporary.js';

function open(directory: string) {
  const opened = openAt(directory);
  if (!opened.ok) throw new Error(opened.message);
  return opened.log;
}

const eachFile = (harm: (file: string) => void) => (directory: string) =>
  fs.readdirSync(directory).forEach((name) => harm(path.join(directory, name)));

test.each<[string, (directory: string) => void]>([
  ['deleted files', eachFile(fs.rmSync)],
  ['emptied files', eachFile(fs.truncateSync)],
  ['a deleted mark', (directory) => fs.rmSync(path.join(directory, 'mark'))],
  ['a deleted spare segment', (directory) => fs.rmSync(logPath(directory, 2))],
  ['a deleted directory', (directory) => fs.rmSync(directory, { recursive: true })],
])('an open log replaces %s', async (what, harm) => {
  const directory = temporaryDirectory();
  makeLog(directory);
  const log = open(directory);
  await drive(log, 20);
  let isNoticed = false;
  log.onDamage(() => (isNoticed = /mark|spare/.test(what) || log.damagedIndex > 0));
  harm(directory);
  for (let nowMs = 0; !isNoticed; await turn()) log.tick((nowMs += 60_000));
  const hardState = { term: 2, vote: 7n, commit: 20 };
  expect(await outcome((done) => log.append({ entries: [], hardState }, done))).toBe('ok');
  if (log.damagedIndex > 0) await outcome((done) => log.cutTo(20, log.cut.confState, done));
  await close(log);
  const reopened = open(directory);
  expect([reopened.lastIndex, reopened.hardState]).toEqual([20, hardState]);
  checkEntries(reopened);
  await close(reopened);
});

test('a log that creates and removes segments reports no damage', async () => {
  const directory = temporaryDirectory();
  makeLog(directory);
  const [log, onDamage] = [open(directory), jest.fn()];
  log.onDamage(onDamage);
  await drive(log, 300);
  await new Promise((done) => log.scrub(done));
  await close(log);
  expect(onDamage).not.toHaveBeenCalled();
});

test('reads unaligned ranges without the page cache', async () => {
  const file = path.join(temporaryDirectory(), 'file');
  const bytes = Buffer.alloc(600_001, 'abcdefg');
  fs.writeFileSync(file, bytes);
  const reader = new UncachedReader();
  for (const [at, length] of [
    [0, 64],
    [4_160, 530_000],
    [599_990, 64],
    [700_000, 64],
  ] as const) {
    expect(bytes.subarray(at, at + length).equals(await reader.read(file, at, length))).toBe(true);
  }
});
