/** Checks the flags that `kubeadm upgrade` and `kubeadm join` will write into the next manifest. */
import type { Document } from 'yaml';
import type { EtcdPod } from './etcd-pod.js';

/** A list in kubeadm's v1beta4, and a mapping in v1beta3. */
type ExtraArgs = { name: string }[] | Record<string, string> | null;

/**
 * The staging pod shows that etcd accepts the flags of the manifest. This throws if kubeadm's configuration
 * has others, because etcd exits on a flag that it does not have.
 */
export function checkExtraArgs(configuration: Document, pod: EtcdPod): void {
  const content = configuration.toJS() as { etcd?: { local?: { extraArgs?: ExtraArgs } } } | null;
  const args = content?.etcd?.local?.extraArgs ?? [];
  const names = Array.isArray(args) ? args.map(({ name }) => name) : Object.keys(args);
  const untested = names.filter((name) => !pod.hasFlag(name));
  if (untested.length === 0) return;
  throw new Error(
    `kubeadm's etcd.local.extraArgs has ${untested.join(', ')}, which the manifest does not, so etcd might not start after the next kubeadm upgrade. ` +
      'Add any flags of etcd to the manifest, and remove those of Conclave with: kubectl -n kube-system edit configmap kubeadm-config',
  );
}
