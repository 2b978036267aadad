import * as fs from 'node:fs';
import * as path from 'node:path';
import { FileBlobStore } from './file-blob-store.js';
import { faultyFs } from '../testing/faulty-fs.js';
import { outcome, temporaryDirectory } from '../testing/temporary.js';

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

function read(blobs: FileBlobStore, name: string): string | null {
  const found = blobs.readSync(name);
  return found === null ? null : Buffer.from(found).toString();
}

test('replaces, reads, lists and removes blobs', async () => {
  const blobs = new FileBlobStore(path.join(temporaryDirectory(), 'snap'));
  expect(read(blobs, 'a')).toBeNull();
  blobs.replaceSync('a', bytes('one'));
  expect(await outcome((done) => blobs.replace('a', bytes('two'), done))).toBe('ok');
  expect(await outcome((done) => blobs.replace('d', bytes('three'), done))).toBe('ok');
  expect([read(blobs, 'a'), read(blobs, 'd')]).toEqual(['two', 'three']);
  expect(blobs.listSync()).toEqual(['a', 'd']);

  expect(await outcome((done) => blobs.remove('d', done))).toBe('ok');
  expect(blobs.listSync()).toEqual(['a']);
});

test.each(['open', 'write', 'fsync', 'close', 'rename'])(
  'a failed %s is reported and leaves the old contents',
  async (call) => {
    const directory = temporaryDirectory();
    new FileBlobStore(directory).replaceSync('a', bytes('old'));
    const blobs = new FileBlobStore(directory, faultyFs({ calls: [call], code: 'ENOSPC' }).system);
    expect(await outcome((done) => blobs.replace('a', bytes('new'), done))).toBe('ENOSPC');
    const again = new FileBlobStore(directory);
    expect(read(again, 'a')).toBe('old');
    expect(fs.readdirSync(directory)).toEqual(['a']);
  },
);

test('rejects names that escape the directory', () => {
  const blobs = new FileBlobStore(temporaryDirectory());
  for (const name of ['../a', '/etc/passwd', 'a/../b', '.hidden', 'a/b', '', 'a.0.tmp']) {
    expect(() => blobs.readSync(name)).toThrow('a plain name');
  }
});
