import * as fs from 'node:fs';
import * as path from 'node:path';
import { type DiskFailure, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { RollingFiles } from './rolling-files.js';
import { outcome, temporaryDirectory } from '../testing/temporary.js';

const append = (file: RollingFiles, text: string): Promise<DiskFailure | null> =>
  new Promise((resolve) => file.append(encodeUtf8(text), resolve));

function reported(directory: string): readonly [string, string] {
  const { older, newer } = new RollingFiles(directory, 'trail').readSync();
  return [decodeUtf8(older), decodeUtf8(newer)];
}

describe('RollingFiles', () => {
  test('appends across restarts and retains one previous file', async () => {
    const directory = temporaryDirectory();
    expect(reported(directory)).toEqual(['', '']);
    const first = new RollingFiles(directory, 'trail');
    expect(await append(first, 'a')).toBeNull();
    expect(await append(first, 'b')).toBeNull();
    const second = new RollingFiles(directory, 'trail');
    await append(second, 'c');
    expect(reported(directory)).toEqual(['', 'abc']);
    expect(await outcome((done) => second.roll(done))).toBe('ok');
    expect(reported(directory)).toEqual(['abc', '']);
    await append(second, 'd');
    expect(reported(directory)).toEqual(['abc', 'd']);
    expect(await outcome((done) => second.roll(done))).toBe('ok');
    expect(await outcome((done) => second.roll(done))).toBe('ok');
    expect(reported(directory)).toEqual(['', '']);
    expect(fs.readdirSync(directory)).toEqual([]);
  });

  test('reports write and read errors', async () => {
    const directory = temporaryDirectory();
    fs.mkdirSync(path.join(directory, 'trail'));
    const file = new RollingFiles(directory, 'trail');
    expect(await append(file, 'a')).toMatchObject({ code: 'EISDIR' });
    expect(() => file.readSync()).toThrow('read trail');
  });
});
