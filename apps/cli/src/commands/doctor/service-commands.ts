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
import type { Environment } from '../../shared/command.js';

/** The Compose files and the Helm chart set these variables. */
export function serviceCommands(environment: Environment): ServiceCommands {
  const unit = environment['CONCLAVECTL_DEPLOYMENT_UNIT'];
  const type = environment['CONCLAVECTL_DEPLOYMENT'] || installedType();
  if (type === 'compose') return composeCommands(unit);
  if (type === 'helm') return helmCommands(unit ?? '');
  if (type === 'kubeadm') return KUBEADM;
  return type === 'systemd' ? SYSTEMD : PROCESS;
}

/** The package that provides `conclavectl` on a control plane node also installs an unused unit. */
function installedType(): ServiceCommands['type'] {
  const hasUnitRun = existsSync('/var/lib/conclave');
  if (!hasUnitRun && KUBEADM_MANIFESTS.some((file) => existsSync(file))) return 'kubeadm';
  return existsSync(`/etc/default/${SYSTEMD_UNIT}`) ? 'systemd' : 'process';
}
