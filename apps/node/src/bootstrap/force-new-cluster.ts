/** Connects the rules of `--force-new-cluster` to the data directory and the network. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  FORCE_RECORD,
  type ForcePorts,
  type MemberIdentity,
  forceOutcome,
  refuseIfQuorum,
} from '@conclave/member';
import type { Tls } from '@conclave/sockets';
import { FileBlobStore } from '@conclave/storage';
import type { NodeConfig } from '../config/node-config.js';
import { fetchCluster } from '../peers/peer-http.js';

/** False for a flag that has already taken effect. Does not modify the data directory. */
export function isForcing({ forceNewCluster, skipEntry, dataDir }: NodeConfig): boolean {
  const file = path.join(dataDir, 'member', FORCE_RECORD);
  const readSync = (): Uint8Array | null => (fs.existsSync(file) ? fs.readFileSync(file) : null);
  return forceNewCluster && forceOutcome({ readSync }, skipEntry) !== 'done';
}

/** The caller must hold the lock of the data directory. */
export function forcePorts(config: NodeConfig, tls: Tls | null): ForcePorts {
  const member = path.resolve(config.dataDir, 'member');
  const others = config.initialCluster.filter(({ name }) => name !== config.name);
  return {
    files: new FileBlobStore(member),
    recordPath: path.join(member, FORCE_RECORD),
    seeds: others.flatMap(({ peerURLs }) => peerURLs),
    fetchMembers: (urls, done) => {
      // The callback runs outside the promise, so that an exception in it stops the process.
      fetchCluster(urls, tls).then(
        (cluster) => process.nextTick(done, null, cluster),
        (error: Error) => process.nextTick(done, error.message, null),
      );
    },
  };
}

/** For changes that precede the opening of the data. Rejects if the flag is refused. */
export async function mayForce(
  config: NodeConfig,
  identity: MemberIdentity,
  peerURLs: readonly string[],
  tls: Tls | null,
): Promise<boolean> {
  if (!isForcing(config)) return false;
  const refusal = await new Promise<Error | null>((done) =>
    refuseIfQuorum(identity, peerURLs, config.skipEntry, forcePorts(config, tls), done),
  );
  if (refusal !== null) throw refusal;
  return true;
}
