import type { LockFile } from '../generate/workspace-files.js';
import { ROOT, readJson } from '../workspace/files.js';

test('the lock file contains no registry URLs', () => {
  const { packages } = readJson<LockFile>(ROOT, 'package-lock.json');
  expect(Object.values(packages).filter(({ resolved }) => resolved?.includes(':'))).toEqual([]);
});
