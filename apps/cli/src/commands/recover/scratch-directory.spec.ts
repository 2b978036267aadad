import { EventEmitter, once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withScratch } from './scratch-directory.js';

test('an earlier command that is still running does not disturb the files of a later one', async () => {
  const dataDir = fs.mkdtempSync(join(tmpdir(), 'conclave-recover-test-'));
  const events = new EventEmitter();
  const earlier = withScratch(dataDir, async (directory) => {
    await once(events, 'resume');
    fs.writeFileSync(join(directory, 'staged'), 'earlier');
  });
  const later = withScratch(dataDir, async (directory) => {
    fs.writeFileSync(join(directory, 'staged'), 'later');
    events.emit('resume');
    await expect(earlier).rejects.toThrow('another `conclavectl recover` was started');
    return fs.readFileSync(join(directory, 'staged'), 'utf8');
  });
  expect(await later).toBe('later');
  expect(fs.readdirSync(dataDir)).toEqual([]);
  fs.rmdirSync(dataDir);
});
