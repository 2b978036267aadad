/** A restore drops `upgrade hold`, so every restore command warns if there is an upgrade to finalize. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { TestCli } from '../../testing/cli.js';

const ROOT = join(__dirname, '../../../../..');
const OLDER_BACKUP = 'libs/optional/migration/testdata/revision-gap.backup.gz';
const ETCD_SNAPSHOT = 'apps/e2e/testdata/etcd-3.5-bumped.snapshot.gz';
const OLDER_ARCHIVE = 'libs/optional/backups/backup/testdata/archive-format-1.json.gz';
const ADVICE = 'run `conclavectl upgrade hold`';

const cli = new TestCli();
let directory: string;
beforeAll(() => cli.start());
afterAll(() => cli.stop());
beforeEach(() => (directory = fs.mkdtempSync(join(tmpdir(), 'conclave-lost-hold-'))));
afterEach(() => fs.rmSync(directory, { recursive: true }));

const unpack = (path: string): Buffer => gunzipSync(fs.readFileSync(join(ROOT, path)));
const dataDirFlag = (): string => `--data-dir=${join(directory, 'data')}`;

function write(name: string, bytes: Uint8Array | string): string {
  const file = join(directory, name);
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.writeFileSync(file, bytes);
  return file;
}

describe.each([
  ['a backup with a lower feature number', OLDER_BACKUP, true],
  ['a snapshot that leaves nothing to finalize', ETCD_SNAPSHOT, false],
])('%s', (_name, path, warns) => {
  test(`snapshot restore warns: ${warns}`, async () => {
    const file = write('backup', unpack(path));
    const { code, err } = await cli.run(['snapshot', 'restore', file, dataDirFlag()]);
    expect([code, err.includes(ADVICE)]).toEqual([0, warns]);
  });

  test(`recover restore warns: ${warns}`, async () => {
    const file = write('backup', unpack(path));
    const url = `--initial-advertise-peer-urls=http://${cli.address}`;
    const flags = [dataDirFlag(), '--auto-join', url];
    const { code, out } = await cli.run(['recover', 'restore', file, '--', ...flags]);
    expect([code, out.includes(ADVICE)]).toEqual([0, warns]);
  });
});

test('backup restore warns about a continuous backup with a lower feature number', async () => {
  type Archive = { key: string; objects: Record<string, string> };
  const { key, objects } = JSON.parse(String(unpack(OLDER_ARCHIVE))) as Archive;
  for (const [name, base64] of Object.entries(objects))
    write(`archive/${name}`, Buffer.from(base64, 'base64'));
  const source = [`--from=file://${directory}/archive`, `--backup-key-file=${write('key', key)}`];
  const result = await cli.run(['backup', 'restore', ...source, dataDirFlag()]);
  expect(result).toMatchObject({ code: 0, err: expect.stringContaining(ADVICE) });
});
