/**
 * Builds the etcd releases that the end-to-end tests compare with. Each folder in `etcd-releases` is a
 * Go module that pins the programs of one release as tool dependencies.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { NEWEST_ETCD, etcdFolder } from '../../apps/e2e/src/testing/etcd/releases.js';
import { install, installGo } from './prerequisites.js';

const MODULES = path.join(__dirname, 'etcd-releases');
const PROGRAMS = { etcd: 'server', etcdctl: 'etcdctl', etcdutl: 'etcdutl' };

/** Each release takes over a minute at first. Afterwards, Go finds that the programs are up to date. */
export function installEtcd(includesOlder: boolean): boolean {
  if (!installGo()) return false;
  const releases = includesOlder ? fs.readdirSync(MODULES) : [NEWEST_ETCD.name];
  return releases.every((release) =>
    Object.entries(PROGRAMS).every(([program, module]) => {
      const output = path.join(etcdFolder(release), program);
      const flags = ['-buildvcs=false', '-ldflags=-s -w', '-o', output];
      const source = `go.etcd.io/etcd/${module}/v3`;
      return install('go', ['-C', path.join(MODULES, release), 'build', ...flags, source]);
    }),
  );
}
