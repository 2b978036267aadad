/**
 * `conclavectl migrate kubeadm IMAGE`: moves kubeadm's etcd pod from etcd to Conclave, or back.
 *
 * 1. A staging pod runs IMAGE on other ports, and a live migration copies the data to it.
 * 2. The API server is paused with SIGSTOP, and the hashes are compared.
 * 3. All three pods stop, and the `member` directories are exchanged. If the old member's log has
 *    grown since step 2, another client has written to it, and the old pod starts again instead.
 * 4. The etcd pod starts with IMAGE, followed by the API server.
 *
 * A failure before step 3 leaves the cluster unchanged. The etcd pod has no manifest while the
 * directories are exchanged, so after a crash it cannot start without data.
 */
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  RemoteCluster,
  downloadSnapshot,
  hasEntriesAfter,
  migrate,
} from '@conclave/migration/online';
import { readSettingFile } from '@conclave/sockets';
import { NODE_FS, holdsMember, syncDirectorySync } from '@conclave/storage';
import { ClusterService, MaintenanceService } from '@conclave/wire';
import { renameDurablySync, writeFileDurablySync } from '@conclave/storage/files';
import { readConnection } from '../../../shared/connection/connection-settings.js';
import { Endpoints } from '../../../shared/connection/endpoints.js';
import { CONNECTION } from '../../../shared/flags/flag-table.js';
import { readFlags } from '../../../shared/flags/parse-flags.js';
import { UsageError, orUsageError, withFileErrors } from '../../../shared/subcommand/errors.js';
import { interruptible } from '../../../shared/subcommand/interruptible.js';
import { ConsoleReporter } from '../live.js';
import {
  KUBERNETES_DIR,
  configureEtcdImage,
  findProcesses,
  freeLoopbackUrls,
  isListening,
  kubectl,
  readClusterConfiguration,
  sendSignal,
  waitFor,
  waitForPodCleanup,
} from './control-plane-node.js';
import { EtcdPod, STAGING_POD } from './etcd-pod.js';
import { checkExtraArgs } from './extra-args.js';

const MANIFEST = `${KUBERNETES_DIR}/manifests/etcd.yaml`;
const STAGING_MANIFEST = `${KUBERNETES_DIR}/manifests/${STAGING_POD}.yaml`;
const API_MANIFEST = `${KUBERNETES_DIR}/manifests/kube-apiserver.yaml`;
const GUIDE = 'docs/guides/operators/kubeadm.md';
const RECOVERY = `see "Recover an interrupted migration" in ${GUIDE}`;
const IN_PROGRESS = `a migration is running or was interrupted; ${RECOVERY}`;
const LATE_WRITE =
  'the etcd pod received a write after the comparison; stop its other clients and try again';
const UNCHANGED = 'The etcd pod and its data are unchanged.';
/** Includes pulling the image and restoring a snapshot. */
const STAGING_TIMEOUT_MS = 600_000;
const KUBELET_TIMEOUT_MS = 60_000;
/** The kubelet restarts an API server that has not responded for 80 seconds. */
const COMPARE_TIMEOUT_MS = 40_000;
/** A snapshot, the new database and its log, as a multiple of the database size. */
const SPACE_FACTOR = 3;

export const migrateKubeadm = withFileErrors('migrate kubeadm', async ({ args, out, err }) => {
  const image = orUsageError(readFlags(args, [])).words.join(' ');
  // kubeadm appends `/etcd` to the repository, and an upgrade parses the tag.
  const [, repository, tag] = /^(\S+)\/etcd:(v?\d+\.\d+\.\d+[\w.-]*)$/.exec(image) ?? [];
  if (repository === undefined || tag === undefined) {
    throw new UsageError(`IMAGE must have the form REPOSITORY/etcd:X.Y.Z, got "${image}"`);
  }
  if (fs.existsSync(hidden(API_MANIFEST)))
    throw new Error(`${hidden(API_MANIFEST)} exists: ${IN_PROGRESS}`);
  if (process.getuid?.() !== 0 || ![MANIFEST, API_MANIFEST].every(fs.existsSync)) {
    throw new Error(
      `run this command as root on a control plane node that has ${MANIFEST} and ${API_MANIFEST}`,
    );
  }
  const report = new ConsoleReporter(out, process.stderr.isTTY ? err : null);
  await interruptible((signal) => new KubeadmMigration(image, report, signal).run());
  const setting = `etcd.local.imageRepository to ${repository} and imageTag to ${tag} in the ConfigMap kubeadm-config`;
  await waitFor(`the API server; the data is migrated, but you must set ${setting}`, 120_000, () =>
    configureEtcdImage(repository, tag).then(
      () => true,
      () => false,
    ),
  );
  report.log(`set ${setting}`);
});

class KubeadmMigration {
  readonly #pod = new EtcdPod(readSettingFile(MANIFEST).toString());
  readonly #clientUrl = this.#pod.flag('listen-client-urls').split(',')[0] as string;
  readonly #isFromConclave = holdsMember(this.#pod.dataDir);
  /** Inside the data directory, which is often a mount point, so that a rename can move the data. */
  readonly #staging = path.join(this.#pod.dataDir, 'staging');
  readonly #stagedData = path.join(this.#staging, 'data');
  readonly #image: string;
  readonly #report: ConsoleReporter;
  readonly #signal: AbortSignal;
  readonly #connections: Endpoints[] = [];
  #paused: number[] = [];
  /** The staging pod has the old member's writes up to this Raft index. */
  #copiedIndex = 0;

  constructor(image: string, report: ConsoleReporter, signal: AbortSignal) {
    this.#image = image;
    this.#report = report;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    // The directory is also the lock. The result is undefined if it already exists.
    if (fs.mkdirSync(this.#staging, { mode: 0o700, recursive: true }) === undefined) {
      throw new Error(`${this.#staging} exists: ${IN_PROGRESS}`);
    }
    const resume = (): void => sendSignal(this.#paused, 'SIGCONT');
    process.once('exit', resume);
    try {
      await this.#checkPreconditions().finally(() => this.#disconnect());
      await this.#copy(await this.#startStaging()).finally(() => this.#disconnect());
    } catch (error) {
      resume();
      await stopPod(STAGING_MANIFEST, this.#stagedData);
      fs.rmSync(this.#staging, { recursive: true, force: true });
      throw new Error(`${(error as Error).message}\n${UNCHANGED}`);
    }
    const isExchanged = await this.#exchange().catch((error: Error) => {
      throw new Error(`${error.message}; ${RECOVERY}`);
    });
    fs.rmSync(this.#staging, { recursive: true });
    if (!isExchanged) throw new Error(`${LATE_WRITE}\n${UNCHANGED}`);
    this.#report.log(`the etcd pod runs ${this.#image}; starting the API server`);
  }

  async #checkPreconditions(): Promise<void> {
    const { dataDir } = this.#pod;
    const source = this.#connect('the etcd pod', this.#clientUrl);
    const { members } = await source.request(ClusterService.memberList, {});
    if (members.length > 1) {
      throw new Error(
        `the cluster has ${members.length} members; first remove the others, as described in ${GUIDE}`,
      );
    }
    const { dbSize, errors } = await source.request(MaintenanceService.status, {});
    if (errors.length > 0) throw new Error(`the etcd pod is unhealthy: ${errors.join(', ')}`);
    const { bavail, bsize } = fs.statfsSync(dataDir);
    if (bavail * bsize < SPACE_FACTOR * dbSize) {
      throw new Error(
        `${dataDir} needs ${Math.ceil((SPACE_FACTOR * dbSize) / 1e6)} MB of free space`,
      );
    }
    if (this.#apiServers().length === 0 || serversOf(dataDir).length === 0) {
      throw new Error('cannot find the processes of kube-apiserver and the etcd pod on this host');
    }
    const configuration = await readClusterConfiguration();
    if (this.#isFromConclave) checkExtraArgs(configuration, this.#pod);
  }

  /** Returns the client URL of the staging pod. */
  async #startStaging(): Promise<string> {
    const [image, dataDir, report] = [this.#image, this.#stagedData, this.#report];
    // Only Conclave can receive the initial copy through its API.
    const snapshot = this.#isFromConclave ? path.join(this.#staging, 'snapshot') : null;
    if (snapshot !== null) {
      const { endpoints } = this.#connect('the etcd pod', this.#clientUrl);
      await downloadSnapshot(snapshot, endpoints, report.bar('saving'), (text) => report.log(text));
      this.#disconnect();
    }
    const [clientUrl, listenPeerUrl] = (await freeLoopbackUrls(2)) as [string, string];
    const manifest = this.#pod.staging({ image, dataDir, clientUrl, listenPeerUrl, snapshot });
    writeManifest(STAGING_MANIFEST, manifest);
    report.log(`starting the pod ${STAGING_POD} with ${image}`);
    await waitFor(`the pod ${STAGING_POD}`, STAGING_TIMEOUT_MS, async () => {
      this.#signal.throwIfAborted();
      await rejectFailedStaging(clientUrl);
      return (await isListening(clientUrl)) && fs.existsSync(path.join(dataDir, 'member/snap'));
    });
    return clientUrl;
  }

  /** Leaves the API server paused. */
  async #copy(stagingUrl: string): Promise<void> {
    const source = this.#connect('the etcd pod', this.#clientUrl);
    const target = this.#connect('the staging pod', stagingUrl);
    await target.revision();
    if (holdsMember(this.#stagedData) === this.#isFromConclave) {
      const store = this.#isFromConclave ? 'Conclave' : 'etcd';
      throw new Error(
        `the etcd pod already runs ${store}; use kubeadm upgrade to change its version`,
      );
    }
    const deadline = new AbortController();
    const signal = AbortSignal.any([this.#signal, deadline.signal]);
    const stopClients = (): void => {
      signal.throwIfAborted();
      this.#paused = this.#apiServers();
      sendSignal(this.#paused, 'SIGSTOP');
      this.#report.log('paused the API server');
      const error = new Error(
        'timed out comparing the data; stop all other clients of the etcd pod',
      );
      setTimeout(() => deadline.abort(error), COMPARE_TIMEOUT_MS).unref();
    };
    const options = { switches: true, stopsWrites: false, skipsV2Keys: false, startsOver: false };
    const tempDir = this.#staging;
    const copy = async (): Promise<void> => {
      await migrate(source, target, { ...options, tempDir, signal, stopClients }, this.#report);
      // The index is read first, so that the revisions account for every entry up to it.
      this.#copiedIndex = (await source.request(MaintenanceService.status, {})).raftIndex;
      if ((await source.revision()) !== (await target.revision())) throw new Error(LATE_WRITE);
    };
    // A migration retries requests to a failed pod indefinitely, even after the signal.
    await Promise.race([copy(), once(signal, 'abort')]);
    signal.throwIfAborted();
  }

  /** Returns false if it restarted the old pod because of a late write. */
  async #exchange(): Promise<boolean> {
    this.#report.log('stopping the pods');
    const { dataDir } = this.#pod;
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    const retained = path.join(dataDir, `${this.#isFromConclave ? 'conclave' : 'etcd'}-${time}`);
    fs.mkdirSync(retained, { mode: 0o700 });
    syncDirectorySync(NODE_FS, dataDir);
    const previous = readSettingFile(MANIFEST).toString();
    writeManifest(path.join(retained, 'etcd.yaml'), previous);
    renameDurablySync(API_MANIFEST, hidden(API_MANIFEST));
    // The kubelet starts no pod while its requests to the API server hang, so they must fail instead.
    sendSignal(this.#paused.splice(0), 'SIGKILL');
    await Promise.all([stopPod(MANIFEST, dataDir), stopPod(STAGING_MANIFEST, this.#stagedData)]);
    const isComplete = !hasEntriesAfter(dataDir, this.#copiedIndex);
    if (isComplete) {
      renameDurablySync(path.join(dataDir, 'member'), path.join(retained, 'member'));
      renameDurablySync(path.join(this.#stagedData, 'member'), path.join(dataDir, 'member'));
      this.#report.log(`the previous data and manifest are in ${retained}`);
    }
    await waitForPodCleanup();
    writeManifest(MANIFEST, isComplete ? this.#pod.withImage(this.#image) : previous);
    if (!isComplete) fs.rmSync(retained, { recursive: true });
    await waitFor('the etcd pod to start', KUBELET_TIMEOUT_MS, () => isListening(this.#clientUrl));
    renameDurablySync(hidden(API_MANIFEST), API_MANIFEST);
    return isComplete;
  }

  #apiServers(): number[] {
    const urls = this.#pod.flag('listen-client-urls').split(',');
    const usesPod = (word: string): boolean =>
      word.startsWith('--etcd-servers=') && word.split(/[=,]/).some((url) => urls.includes(url));
    return findProcesses((command) => command.some(usesPod));
  }

  #connect(name: string, url: string): RemoteCluster {
    const ca = this.#pod.flag('trusted-ca-file');
    const client = path.join(path.dirname(ca), 'healthcheck-client');
    const tls = [`--cacert=${ca}`, `--cert=${client}.crt`, `--key=${client}.key`];
    const flags = orUsageError(readFlags([`--endpoints=${url}`, ...tls], CONNECTION));
    const endpoints = new Endpoints(orUsageError(readConnection(flags, {})));
    this.#connections.push(endpoints);
    return new RemoteCluster(name, endpoints, (text) => this.#report.log(text));
  }

  #disconnect(): void {
    for (const endpoints of this.#connections.splice(0)) endpoints.close();
  }
}

/** `clientUrl` distinguishes the pod from that of an earlier attempt, which the API may still list. */
async function rejectFailedStaging(clientUrl: string): Promise<void> {
  const selector = `--selector=component=${STAGING_POD}`;
  const pod = await kubectl('get', 'pods', selector, '--output=json').catch(() => '');
  const reason = /"reason": "(Err\w*|\w+Error|ImagePullBackOff|OOMKilled)"/.exec(pod)?.[1];
  if (reason === undefined || !pod.includes(clientUrl)) return;
  const log = await kubectl('logs', selector, '--all-containers', '--ignore-errors').catch(
    () => '',
  );
  throw new Error(`the pod ${STAGING_POD} failed: ${reason}\n${log}`.trim());
}

async function stopPod(manifest: string, dataDir: string): Promise<void> {
  fs.rmSync(manifest, { force: true });
  syncDirectorySync(NODE_FS, path.dirname(manifest));
  const hasStopped = (): boolean => serversOf(dataDir).length === 0;
  await waitFor(`the pod of ${manifest} to stop`, KUBELET_TIMEOUT_MS, hasStopped);
}

function serversOf(dataDir: string): number[] {
  return findProcesses((command) => command.includes(`--data-dir=${dataDir}`));
}

/** The kubelet ignores a file whose name starts with a dot. */
function hidden(file: string): string {
  return path.join(path.dirname(file), `.${path.basename(file)}`);
}

function writeManifest(file: string, text: string): void {
  writeFileDurablySync(file, text, { temporary: hidden(file) });
}
