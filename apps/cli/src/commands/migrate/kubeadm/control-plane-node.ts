/** The processes, ports and kubeadm configuration of the control plane node that this command runs on. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as net from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type Document, parseDocument } from 'yaml';

export const KUBERNETES_DIR = '/etc/kubernetes';
const PODS_DIR = '/var/lib/kubelet/pods';
/** The kubelet cleans up every 2 seconds. */
const CLEANUP_TIMEOUT_MS = 5_000;
const POLL_MS = 100;

/** Searches only the host's network namespace, because pods can run control planes of their own. */
export function findProcesses(matches: (command: readonly string[]) => boolean): number[] {
  const network = fs.readlinkSync('/proc/self/ns/net');
  const isWanted = (pid: number): boolean => {
    try {
      const command = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
      return matches(command) && fs.readlinkSync(`/proc/${pid}/ns/net`) === network;
    } catch {
      return false;
    }
  };
  return fs.readdirSync('/proc').map(Number).filter(isWanted);
}

export function sendSignal(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}

export async function waitFor(
  what: string,
  timeoutMs: number,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  for (const endMs = performance.now() + timeoutMs; !(await condition()); await pause(POLL_MS)) {
    if (performance.now() > endMs) throw new Error(`timed out waiting for ${what}`);
  }
}

/**
 * The kubelet delays a static pod by 10 to 15 seconds if its predecessor is still terminating. This wait
 * only avoids that delay, so it never fails.
 */
export async function waitForPodCleanup(): Promise<void> {
  const isEtcd = (uid: string): boolean => fs.existsSync(`${PODS_DIR}/${uid}/containers/etcd`);
  const isClean = (): boolean => !fs.readdirSync(PODS_DIR).some(isEtcd);
  await waitFor('the kubelet', CLEANUP_TIMEOUT_MS, isClean).catch(() => undefined);
}

export function isListening(url: string): Promise<boolean> {
  const { hostname, port } = new URL(url);
  const socket = net.connect(Number(port), hostname.replace(/^\[|]$/g, ''));
  const connected = once(socket, 'connect').finally(() => socket.destroy());
  return connected.then(
    () => true,
    () => false,
  );
}

/** kubeadm's certificates for etcd are valid for 127.0.0.1. */
export async function freeLoopbackUrls(count: number): Promise<string[]> {
  const servers = Array.from({ length: count }, () => net.createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as net.AddressInfo).port);
  for (const server of servers) server.close();
  return ports.map((port) => `https://127.0.0.1:${port}`);
}

/** Runs kubectl as the administrator, in the namespace kube-system. */
export async function kubectl(...args: readonly string[]): Promise<string> {
  const flags = [`--kubeconfig=${KUBERNETES_DIR}/admin.conf`, '--namespace=kube-system'];
  const { stdout } = await promisify(execFile)('kubectl', [...flags, ...args], { timeout: 30_000 });
  return stdout;
}

export async function readClusterConfiguration(): Promise<Document> {
  const output = '--output=jsonpath={.data.ClusterConfiguration}';
  return parseDocument(await kubectl('get', 'configmap/kubeadm-config', output));
}

/** Sets the image that `kubeadm upgrade` and `kubeadm join` write into the manifest. */
export async function configureEtcdImage(repository: string, tag: string): Promise<void> {
  const configuration = await readClusterConfiguration();
  configuration.setIn(['etcd', 'local', 'imageRepository'], repository);
  configuration.setIn(['etcd', 'local', 'imageTag'], tag);
  const patch = JSON.stringify({ data: { ClusterConfiguration: configuration.toString() } });
  await kubectl('patch', 'configmap/kubeadm-config', '--patch', patch);
}
