import type { Probe } from '@conclave/base';
import type { EtcdPaths } from '../etcd-files/data-directory.js';
import { convertRestoredDirectory } from './restored-directory.js';

/** Converts the directory of a member that is starting, and logs the result. */
export async function convertEtcdData(config: EtcdPaths, probe: Probe): Promise<void> {
  const conversion = await convertRestoredDirectory(config, () =>
    probe.log('info', 'converting a data directory restored by etcdutl', {
      'data-dir': config.dataDir,
    }),
  );
  if (conversion === null) return;
  const { revision, keys, retained, omitted } = conversion;
  probe.log('info', 'converted a data directory restored by etcdutl', {
    revision,
    keys,
    advice: `etcd's files were moved to ${retained}; delete them when they are no longer needed`,
  });
  if (omitted.length === 0) return;
  probe.log('warn', 'etcdutl did not restore all data of a Conclave backup', {
    missing: omitted.join(', '),
    advice:
      'to keep them, stop all members and restore the original backup with conclavectl snapshot restore, which discards later writes; otherwise, create them again',
  });
}
