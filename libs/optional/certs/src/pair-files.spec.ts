import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writePair } from './pair-files.js';

let root: string;
beforeEach(() => void (root = fs.mkdtempSync(join(tmpdir(), 'conclave-pair-'))));
afterEach(() => {
  jest.restoreAllMocks();
  fs.rmSync(root, { recursive: true });
});

function writeWithChmodError(code: string): void {
  jest.spyOn(fs, 'fchmodSync').mockImplementation(() => {
    throw Object.assign(new Error(code), { code });
  });
  const files = { certFile: join(root, 'a.crt'), keyFile: join(root, 'a.key') };
  writePair(files, { certificate: 'certificate', key: 'key' });
}

test.each(['EPERM', 'ENOTSUP'])('a pair is written if chmod fails with %s', (code) => {
  writeWithChmodError(code);
  expect(fs.fchmodSync).toHaveBeenCalled();
  expect(fs.readdirSync(root)).toEqual(['a.crt', 'a.key']);
  expect(fs.readFileSync(join(root, 'a.crt'), 'utf8')).toBe('certificate');
  expect(fs.statSync(join(root, 'a.key')).mode & 0o777).toBe(0o600);
});

test('a failed write leaves no temporary file', () => {
  expect(() => writeWithChmodError('EIO')).toThrow('EIO');
  expect(fs.readdirSync(root)).toEqual(['a.key']);
});

describe('replacing a pair', () => {
  const CALLS = [
    'renameSync',
    'linkSync',
    'symlinkSync',
    'mkdirSync',
    'rmdirSync',
    'unlinkSync',
  ] as const;
  const files = () => ({ certFile: join(root, 'a.crt'), keyFile: join(root, 'a.key') });
  const write = (text: string): void => writePair(files(), { certificate: text, key: text });
  const read = (): string =>
    Object.values(files())
      .map((file) => fs.readFileSync(file, 'utf8'))
      .join();

  test('leaves matching files after a crash at any step, and the next write cleans up', () => {
    for (let steps = 0, left = -1; left < 0; steps++) {
      write('old');
      expect(fs.readdirSync(root, { withFileTypes: true }).map((one) => one.isFile())).toEqual([
        true,
        true,
      ]);
      left = steps;
      for (const call of CALLS) {
        const real = fs[call] as (...parts: unknown[]) => undefined;
        jest.spyOn(fs, call).mockImplementation((...parts: unknown[]) => {
          if (--left < 0) throw new Error('crashed');
          return real(...parts);
        });
      }
      try {
        write('new');
      } catch (error) {
        if (left >= 0) throw error;
      }
      jest.restoreAllMocks();
      expect(left < 0 ? ['old,old', 'new,new'] : ['new,new']).toContain(read());
    }
  });

  test('syncs a directory after every rename', () => {
    write('old');
    const [rename, open] = [jest.spyOn(fs, 'renameSync'), jest.spyOn(fs, 'openSync')];
    const sync = jest.spyOn(fs, 'fsyncSync');
    write('new');
    for (const order of rename.mock.invocationCallOrder) {
      expect(open.mock.calls[open.mock.invocationCallOrder.indexOf(order + 1)]?.[1]).toBe('r');
      expect(sync.mock.invocationCallOrder).toContain(order + 2);
    }
  });

  test.each(['linkSync', 'symlinkSync'] as const)('works without %s', (call) => {
    write('old');
    jest.spyOn(fs, call).mockImplementation(() => {
      throw Object.assign(new Error('unsupported'), { code: 'EPERM' });
    });
    write('new');
    expect([read(), fs.readdirSync(root)]).toEqual(['new,new', ['a.crt', 'a.key']]);
  });
});
