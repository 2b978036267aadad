import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE } from '@conclave/base';
import type { NodeConfig } from '@conclave/node';
import { BACKUPS_AT_STARTUP } from './startup-backups.js';

const volume = fs.mkdtempSync(join(tmpdir(), 'volume-'));
const read = (directory: string) =>
  BACKUPS_AT_STARTUP.read(
    { backupUrl: `file://${directory}`, backupKeyFile: '', restore: null } as NodeConfig,
    NO_PROBE,
  );
const UNUSED = { isBackupUsed: false, point: null };

afterEach(() => jest.restoreAllMocks());
afterAll(() => fs.rmSync(volume, { recursive: true }));

test('an empty directory is unused, and an absent one is also missing', async () => {
  expect(await read(volume)).toEqual(UNUSED);
  expect(await read(join(volume, 'backups/prod'))).toEqual({ ...UNUSED, isMissing: true });
});

test.each(['EACCES', 'EROFS'])('a directory with %s is missing, and no error', async (code) => {
  // Permissions do not apply to root, who may run the tests.
  jest.spyOn(fs.promises, 'access').mockRejectedValue(Object.assign(new Error(), { code }));
  expect(await read(volume)).toEqual({ ...UNUSED, isMissing: true });
});
