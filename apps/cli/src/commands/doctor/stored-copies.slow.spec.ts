import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { TestCli } from '../../testing/cli.js';
import { readDirectories } from './stored-copies.js';

const BACKUP = join(
  __dirname,
  '../../../../..',
  'libs/optional/migration/testdata/revision-gap.backup.gz',
);

const cli = new TestCli();
const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-copies-'));
beforeAll(() => cli.start());
afterAll(() => cli.stop());
afterAll(() => fs.rmSync(directory, { recursive: true }));
afterEach(() => jest.restoreAllMocks());

test('the notes distinguish an intact, an unchecked and a damaged directory', async () => {
  const [file, dataDir] = [join(directory, 'backup'), join(directory, 'data')];
  fs.writeFileSync(file, gunzipSync(fs.readFileSync(BACKUP)));
  await cli.run(['snapshot', 'restore', file, `--data-dir=${dataDir}`]);
  const notes = async (signal: AbortSignal): Promise<readonly string[]> => {
    jest.spyOn(AbortSignal, 'timeout').mockReturnValue(signal);
    return (await readDirectories([dataDir])).notes;
  };
  const unlimited = new AbortController().signal;
  expect(await notes(unlimited)).toEqual([]);
  expect(await notes(AbortSignal.abort())).toEqual([
    `${dataDir} was not fully checked for damage: the check was stopped after 10 s`,
  ]);
  const names = fs.readdirSync(dataDir, { recursive: true, encoding: 'utf8' });
  const table = join(dataDir, names.find((name) => name.endsWith('.sst')) ?? '');
  const bytes = fs.readFileSync(table);
  fs.writeFileSync(table, bytes.with(0, bytes.readUInt8(0) ^ 1));
  expect(await notes(unlimited)).toEqual([expect.stringMatching(/corrupt|damaged/)]);
});
