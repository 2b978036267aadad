import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkBackupKey } from './check-settings.js';

let project = '';
beforeEach(() => {
  project = fs.mkdtempSync(join(tmpdir(), 'conclave-check-'));
  fs.chmodSync(project, 0o755);
});
afterEach(() => fs.rmSync(project, { recursive: true }));

test('the member must be able to read and use its backup key', () => {
  const file = join(project, 'backup.key');
  const check = () => checkBackupKey({ CONCLAVE_BACKUP_KEY_FILE: file }, project);
  fs.writeFileSync(file, 'k'.repeat(44), { mode: 0o200 });
  expect(check).toThrow(/cannot read the backup key|EACCES/);
  fs.chmodSync(file, 0o644);
  expect(check()).toBeNull();
  fs.writeFileSync(file, 'short');
  expect(check).toThrow('must have at least');
});

test('a missing key is an error, unless setup installs it or an override may mount it', () => {
  const environment = { ETCD_BACKUP_KEY_FILE: '/secrets/backup-key' };
  expect(() => checkBackupKey(environment, project)).toThrow("not in the member's container");
  expect(checkBackupKey({ ...environment, BACKUP_KEY: 'key' }, project)).toBeNull();
  fs.writeFileSync(join(project, 'compose.override.yml'), 'services:\n  member: {}');
  expect(checkBackupKey(environment, project)).toContain('cannot check');
});
