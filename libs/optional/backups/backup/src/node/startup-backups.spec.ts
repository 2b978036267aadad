import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE } from '@conclave/base';
import type { NodeConfig } from '@conclave/node';
import { StoreError } from '../store/object-store.js';
import { BACKUPS_AT_STARTUP } from './startup-backups.js';

const volume = fs.mkdtempSync(join(tmpdir(), 'volume-'));
const config = { backupUrl: `file://${volume}/backups/prod`, backupKeyFile: '', restore: null };
const read = () => BACKUPS_AT_STARTUP.read(config as NodeConfig, NO_PROBE);

afterEach(() => jest.restoreAllMocks());

test('a missing directory that the member can create is unused', async () => {
  expect(await read()).toEqual({ isBackupUsed: false, point: null });
});

test.each(['EACCES', 'EROFS'])('a missing directory below one with %s is unknown', async (code) => {
  // Permissions do not apply to root, who may run the tests.
  jest.spyOn(fs.promises, 'access').mockImplementation(async (directory) => {
    throw Object.assign(new Error(), { code: directory === volume ? code : 'ENOENT' });
  });
  await expect(read()).rejects.toThrow(StoreError);
  await expect(read()).rejects.toThrow(`${volume} is not writable`);
});
