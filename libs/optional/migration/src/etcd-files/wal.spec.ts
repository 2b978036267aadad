import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WalWriter } from '../testing/wal-writer.js';
import { EtcdWal } from './wal.js';

const root = fs.mkdtempSync(join(tmpdir(), 'wal-'));
let directory = '';
let made = 0;

beforeEach(() => (directory = join(root, String(made++))));
afterAll(() => fs.rmSync(root, { recursive: true }));

const read = (): Promise<EtcdWal> => EtcdWal.read(directory, () => undefined);

/** Returns the index, term and data of all entries. */
function entriesOf(wal: EtcdWal): string[] {
  const out: string[] = [];
  for (let index = wal.first; index <= wal.last; index++) {
    const { term, data } = wal.entry(index);
    out.push(`${index}/${term} ${Buffer.from(data).toString()}`);
  }
  wal.close();
  return out;
}

/** Replaces the last file with the result of `change`. */
function changeLast(change: (bytes: Buffer) => Uint8Array): string {
  const file = join(directory, fs.readdirSync(directory).sort().at(-1) as string);
  fs.writeFileSync(file, change(fs.readFileSync(file)));
  return file;
}

test('reads the owner and the entries of several files in order', async () => {
  new WalWriter(directory, 9n).entry(1, 1, 'a').state(1, 1).cut(2).entry(2, 1, 'b').write();
  const wal = await read();
  expect([wal.owner.nodeID, wal.commit, wal.first, wal.last, wal.torn]).toEqual([
    9n,
    1,
    1,
    2,
    null,
  ]);
  expect(entriesOf(wal)).toEqual(['1/1 a', '2/1 b']);
});

test('an entry from a later leader truncates the entries from its index on', async () => {
  const writer = new WalWriter(directory);
  writer.entry(1, 1, 'a').entry(2, 1, 'b').entry(3, 1, 'c').cut(4).entry(2, 2, 'B').write();
  expect(entriesOf(await read())).toEqual(['1/1 a', '2/2 B']);
});

test('reads a log whose first files were purged, or that continues after a snapshot', async () => {
  const writer = new WalWriter(directory);
  writer.entry(1, 1, 'a').cut(50).entry(50, 2, 'b').snapshot(90, 3).state(3, 90).entry(91, 3, 'c');
  fs.rmSync(join(directory, fs.readdirSync(directory)[0] as string));
  writer.write();
  const wal = await read();
  expect(wal.snapshot).toMatchObject({ index: 90, term: 3 });
  expect(entriesOf(wal)).toEqual(['91/3 c']);
});

test('ignores a snapshot record above the commit index', async () => {
  new WalWriter(directory).snapshot(5, 1).state(1, 6).snapshot(8, 1).write();
  expect((await read()).snapshot?.index).toBe(5);
});

test('tolerates a torn final record', async () => {
  const data = 'x'.repeat(3_000);
  new WalWriter(directory).entry(1, 1, 'a').entry(2, 1, data).write();
  const file = changeLast((bytes) => bytes.subarray(0, bytes.indexOf(data) + 1_000));
  expect((await read()).torn).toContain(`${file} at `);
  expect(entriesOf(await read())).toEqual(['1/1 a']);
  changeLast((bytes) => Buffer.concat([bytes, Buffer.alloc(5_000)]));
  expect(entriesOf(await read())).toEqual(['1/1 a']);
});

test('rejects a corrupt record or a missing file, and names the file', async () => {
  const writer = new WalWriter(directory);
  writer.entry(1, 1, 'one').cut(2).entry(2, 1, 'two').cut(3).entry(3, 1, 'three').write();
  const [first, second] = fs
    .readdirSync(directory)
    .sort()
    .map((name) => join(directory, name));
  const file = changeLast((bytes) => {
    bytes.write('THREE', bytes.indexOf('three'));
    return bytes;
  });
  await expect(read()).rejects.toThrow(`cannot use ${file}: the record at offset `);
  fs.rmSync(second as string);
  await expect(read()).rejects.toThrow(
    `cannot use ${file}: its checksum does not continue from the previous WAL file`,
  );
  fs.truncateSync(first as string, 60);
  await expect(read()).rejects.toThrow(/0{16}-0{16}\.wal: the record at offset \d+ is truncated/);
});

test('rejects files from two different members', async () => {
  new WalWriter(directory, 1n).entry(1, 1).cut(2, 2n).write();
  await expect(read()).rejects.toThrow(
    'it belongs to a different member than the previous WAL files',
  );
});
