import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE } from '@conclave/base';
import type { Telemetry } from '@conclave/telemetry';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { loadConfig } from './config.js';
import { DiscoveryService } from './discovery-service.js';

const volume = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'volume-')));

afterAll(() => fs.rmSync(volume, { recursive: true }));

linuxOnly(test)('creates no registry on a volume that is not mounted', async () => {
  const { readFileSync } = fs;
  const files: Record<string, string> = {
    '/etc/fstab': `/dev/b ${volume} ext4 defaults 0 0`,
    '/proc/self/mountinfo': '1 0 8:1 / / rw - ext4 /dev/a rw',
  };
  jest
    .spyOn(fs, 'readFileSync')
    .mockImplementation((file, options) => files[String(file)] ?? readFileSync(file, options));
  const args = ['--data-dir', join(volume, 'tokens'), '--listen-client-urls=http://127.0.0.1:0'];
  const loaded = loadConfig(args, {});
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  const started = DiscoveryService.start(loaded.config, NO_PROBE as Telemetry, () => {});
  await expect(started.then((service) => service.stop())).rejects.toThrow('which is not mounted');
  expect(fs.readdirSync(volume)).toEqual([]);
});
