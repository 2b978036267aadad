/** The etcd releases that tests compare with. `.ci/run` installs them. */
import { join } from 'node:path';

export interface EtcdRelease {
  /** Such as `3.7`. */
  readonly name: string;
  readonly minor: number;
  readonly etcd: string;
  readonly etcdctl: string;
  /** Null for etcd 3.4, where etcdctl restores snapshots. */
  readonly etcdutl: string | null;
}

export function etcdFolder(name: string): string {
  return join(__dirname, '../../../../../.nx/etcd', name);
}

function built(minor: number): EtcdRelease {
  const name = `3.${minor}`;
  const file = (program: string): string => join(etcdFolder(name), program);
  return { name, minor, etcd: file('etcd'), etcdctl: file('etcdctl'), etcdutl: file('etcdutl') };
}

/** Debian's release, on the PATH. Tests of the v2 API and of v2 discovery need it. */
export const ETCD_3_4: EtcdRelease = {
  name: '3.4',
  minor: 4,
  etcd: 'etcd',
  etcdctl: 'etcdctl',
  etcdutl: null,
};
export const NEWEST_ETCD = built(7);
export const OLDER_ETCDS = [ETCD_3_4, built(5), built(6)];
export const ETCD_RELEASES = [...OLDER_ETCDS, NEWEST_ETCD];

/** The release that a test uses unless it names one. CONCLAVE_ETCD selects an older one. */
export const PEER_ETCD = releaseNamed(process.env['CONCLAVE_ETCD'] ?? NEWEST_ETCD.name);

function releaseNamed(name: string): EtcdRelease {
  const release = ETCD_RELEASES.find((one) => one.name === name);
  if (release !== undefined) return release;
  const names = ETCD_RELEASES.map((one) => one.name).join(', ');
  throw new Error(`CONCLAVE_ETCD must be one of ${names}, got "${name}"`);
}
