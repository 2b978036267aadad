/** Detects the kind of deployment in which `conclavectl` runs. */
import { existsSync } from 'node:fs';
import {
  KUBEADM,
  KUBEADM_MANIFESTS,
  PROCESS,
  SYSTEMD,
  SYSTEMD_UNIT,
  type ServiceCommands,
  composeCommands,
  helmCommands,
} from '@conclave/diagnostics';
import type { Survey } from '@conclave/recovery';
import type { Environment } from '../../shared/command.js';
import type { ClusterIdentity, HostFiles } from '../recover/installed-member.js';

const UNIT_STATE = '/var/lib/conclave';

/** The Compose files and the Helm chart set these variables. They override the `detected` type. */
export function serviceCommands(
  environment: Environment,
  detected: ServiceCommands['type'] | null = null,
): ServiceCommands {
  const unit = environment['CONCLAVECTL_DEPLOYMENT_UNIT'];
  const type = environment['CONCLAVECTL_DEPLOYMENT'] || detected;
  if (type === 'compose') return composeCommands(unit);
  if (type === 'helm') return helmCommands(unit ?? '');
  if (type === 'kubeadm') return KUBEADM;
  return type === 'systemd' ? SYSTEMD : PROCESS;
}

export function findHostFiles(): HostFiles {
  return {
    manifest: KUBEADM_MANIFESTS.find((file) => existsSync(file)),
    hasUnit: existsSync(`/etc/default/${SYSTEMD_UNIT}`),
    hasUnitRun: existsSync(UNIT_STATE),
  };
}

/** Returns the commands of systemd or kubeadm only if that starts a member of the surveyed cluster. */
export async function confirmedCommands(
  environment: Environment,
  { copies }: Pick<Survey, 'copies'>,
  listed: ClusterIdentity['members'],
  files = findHostFiles(),
): Promise<ServiceCommands> {
  if (environment['CONCLAVECTL_DEPLOYMENT'] || !(files.manifest || files.hasUnit))
    return serviceCommands(environment);
  // This needs no permission to read the unit's files.
  const runsInUnit = copies.some(
    (copy) => copy.type === 'running' && copy.dataDir === `${UNIT_STATE}/data`,
  );
  if (files.hasUnitRun && runsInUnit) return SYSTEMD;
  // This module loads RocksDB.
  const { deploymentOf } = await import('../recover/installed-member.js');
  const cluster = {
    clusterId: copies[0]?.clusterId,
    members: [
      ...listed,
      ...copies.flatMap(({ members = [] }): ClusterIdentity['members'] => members),
    ],
    backupUrl: copies.find((copy) => copy.type === 'archive')?.url,
  };
  return serviceCommands(environment, deploymentOf(cluster, files));
}
