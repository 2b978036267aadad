/**
 * Builds the etcd releases that the end-to-end tests compare with. Each folder in `etcd-releases` is a
 * Go module that pins the programs of one release as tool dependencies.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { etcdFolder } from '../../apps/e2e/src/testing/etcd/releases.js';
import { install, installGo } from './prerequisites.js';

const MODULES = path.join(__dirname, 'etcd-releases');
const PROGRAMS = { etcd: 'server', etcdctl: 'etcdctl', etcdutl: 'etcdutl' };

/** Takes a few minutes at first. Afterwards, Go finds that the programs are up to date. */
export function installEtcd(): boolean {
  if (!installGo()) return false;
  return fs.readdirSync(MODULES).every((release) =>
    Object.entries(PROGRAMS).every(([program, module]) => {
      const output = path.join(etcdFolder(release), program);
      const flags = ['-buildvcs=false', '-ldflags=-s -w', '-o', output];
      const source = `go.etcd.io/etcd/${module}/v3`;
      return install('go', ['-C', path.join(MODULES, release), 'build', ...flags, source]);
    }),
  );
}
