import * as fs from 'node:fs';
import * as path from 'node:path';
import { randomBytes } from 'node:crypto';
import { backgroundVerifier } from '../inspect/verify-directory.js';
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { LOG_OPTIONS } from '../testing/log-driver.js';
import { outcome, temporaryDirectory } from '../testing/temporary.js';
import { MemberDirectory } from './member-directory.js';

let home: MemberDirectory;
let engine: RocksEngine;
const at = (...names: string[]): string => path.join(home.path, 'member', ...names);

async function flushRow(): Promise<void> {
  const row = { type: 'put', key: Buffer.from('k'), value: randomBytes(2_000) } as const;
  await outcome((done) => engine.write([row], done));
  await outcome((done) => engine.flush(done));
}

beforeEach(async () => {
  home = await MemberDirectory.open(temporaryDirectory(), temporaryDirectory());
  home.beginBootstrapSync();
  engine = await RocksEngine.open(at('state-1'));
  home.finishBootstrapSync(LOG_OPTIONS, { stateNumber: 1, firstSegment: 1 });
  home.peerFiles.replaceSync('known', Buffer.from('peers'));
  home.rememberFiles();
  await home.renameLogFiles();
  await flushRow();
});

afterEach(async () => {
  await outcome((done) => engine.close(done));
  await home.close();
});

describe.each<[string, (file: string) => void]>([
  ['deleted', (file) => fs.rmSync(file)],
  ['emptied', (file) => fs.truncateSync(file)],
])('if it is %s', (_, harm) => {
  test('a small file is written again', async () => {
    const names = [
      'state-1/CURRENT',
      'state-1/CONCLAVE-FORMAT',
      'identity',
      'current',
      'raft-place',
      'peers/known',
    ];
    const files = names.map((name) => at(name));
    const read = (): string[] => files.map((file) => fs.readFileSync(file, 'utf8'));
    const before = read();
    files.forEach(harm);
    const verdict = await new Promise((done) => backgroundVerifier(home.path)(true, done));
    expect(verdict).toMatchObject({ type: 'unknown' });
    expect(await home.restoreFiles(engine)).toEqual(files);
    expect(read()).toEqual(before);
  });

  test.each(['.sst', '.blob', 'MANIFEST'])('a %s file is reported', async (kind) => {
    const name = fs.readdirSync(at('state-1')).find((one) => one.includes(kind)) as string;
    harm(at('state-1', name));
    if (kind === 'MANIFEST') await flushRow();
    await expect(home.restoreFiles(engine)).rejects.toThrow(name);
    // The file may return, so a concurrent write must not make the member give up its data.
    expect(await new Promise((done) => engine.flush(done))).toMatchObject({ code: 'disk' });
  });
});

test("flushes, compactions, replacements and the loss of RocksDB's logs are no damage", async () => {
  for (let firstSegment = 2; firstSegment < 12; firstSegment++) {
    for (const name of fs.readdirSync(at('state-1')).filter((one) => /log/i.test(one)))
      fs.rmSync(at('state-1', name), { force: true });
    const switched = outcome((done) => home.switchTo({ stateNumber: 1, firstSegment }, done));
    const [restored] = await Promise.all([home.restoreFiles(engine), flushRow(), switched]);
    expect(restored).toEqual([]);
  }
});
