import { mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingVolume } from './missing-volume.js';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'conclave-volume-')));
afterAll(() => rmSync(root, { recursive: true }));

test('a directory is on a missing volume only if there is evidence for it', () => {
  const tables = { configured: join(root, 'fstab'), mounted: join(root, 'mounts') };
  const line = (point: string): string => `nas:/x ${root}/${point} nfs defaults 0 0\n`;
  writeFileSync(tables.configured, `${line('up')}${line('down\\040here/')}# ${line('old')}`);
  writeFileSync(tables.mounted, line('up'));
  symlinkSync(join(root, 'nowhere'), join(root, 'link'));
  const check = (path: string) => missingVolume(join(root, path), tables);
  expect(['up/a', 'old/a', 'new/a'].map(check)).toEqual([null, null, null]);
  expect(check('down here/a/b')).toContain('down here is in');
  expect(check('link/a')).toContain('link is a link to a missing directory');
});
