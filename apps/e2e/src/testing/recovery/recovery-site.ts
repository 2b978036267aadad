/** One voter and its standby, and the steps by which older data returns to them. */
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AUTO_JOIN, logged, wipe } from '../cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../cluster/cluster.js';
import { healthy, httpGet, runApp, until } from '../process.js';
import { CURRENT_FEATURE, featuresOf } from '../release/features.js';

export const ROOT = { name: 'root', password: 'secret' };

export async function metric({ clientUrl }: MemberSlot, name: string): Promise<number> {
  const { body } = await httpGet(`${clientUrl}/metrics`);
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(body)?.[1]);
}

export const revisionOf = (member: MemberSlot): Promise<number> =>
  metric(member, 'etcd_debugging_mvcc_current_revision');

export class RecoverySite {
  readonly cluster: TestCluster;
  readonly standby: MemberSlot;
  /** The member that clients use. */
  voter: MemberSlot;
  /** The warnings of the last offline restore. */
  restoreOutput = '';
  savedRevision = 0;
  readonly #hasBackup: boolean;

  private constructor(cluster: TestCluster, standby: MemberSlot, hasBackup: boolean) {
    this.cluster = cluster;
    this.voter = cluster.members[0] as MemberSlot;
    this.standby = standby;
    this.#hasBackup = hasBackup;
  }

  static async start(
    hasBackup: boolean,
    extraFlags: readonly string[] = [],
  ): Promise<RecoverySite> {
    const before = async ({ directory, members }: TestCluster): Promise<void> => {
      const secret = join(directory, 'secret');
      writeFileSync(secret, ROOT.password);
      mkdirSync(join(directory, 'backup'));
      (members[0] as MemberSlot).flags = [
        `--root-password-file=${secret}`,
        `--auth-token=jwt,sign-method=HS256,priv-key=${secret},ttl=1h`,
        ...(hasBackup ? [`--backup-url=file://${directory}/backup`] : []),
      ];
    };
    const flags = [...AUTO_JOIN, '--bcrypt-cost=4', '--enable-v2', ...extraFlags];
    const cluster = await TestCluster.start({ members: 1, flags, before });
    const site = new RecoverySite(cluster, await cluster.reserve('standby'), hasBackup);
    await until('all features', async () => (await featuresOf(site.voter))[0] === CURRENT_FEATURE);
    site.standby.flags = [...site.voter.flags, '--standby'];
    cluster.startMember(site.standby);
    return site;
  }

  get backupUrl(): string {
    return `file://${this.cluster.directory}/backup`;
  }

  get file(): string {
    return join(this.cluster.directory, 'saved.db');
  }

  async cli(...args: string[]): Promise<string> {
    const access = [`--endpoints=${this.voter.clientUrl}`, `--user=${ROOT.name}:${ROOT.password}`];
    const { stdout, stderr } = await runApp('cli', [...args, ...access]);
    return stdout + stderr;
  }

  async standbyFollows(): Promise<boolean> {
    if ((await metric(this.standby, 'conclave_server_is_standby')) !== 1) return false;
    return (await revisionOf(this.standby)) === (await revisionOf(this.voter));
  }

  /** Stops the standby, and keeps a file and a copy of the voter's disk from the same revision. */
  async save(): Promise<void> {
    await logged(this.standby, 'ready to serve client requests');
    await until('the standby follows', () => this.standbyFollows());
    await this.standby.process.stop('SIGTERM');
    this.savedRevision = await revisionOf(this.voter);
    await this.cli('snapshot', 'save', this.file);
    await this.stop();
    cpSync(this.voter.dataDir, `${this.voter.dataDir}.old`, { recursive: true });
  }

  async start(...flags: string[]): Promise<void> {
    this.cluster.startMember(this.voter, flags);
    await healthy(this.voter);
  }

  /** Waits until the backup has every write. */
  async archived(): Promise<void> {
    if (!this.#hasBackup) return;
    const revision = await revisionOf(this.voter);
    await until(
      'the backup is current',
      async () => (await metric(this.voter, 'conclave_archive_revision')) >= revision,
    );
  }

  async stop(): Promise<void> {
    await this.archived();
    await this.voter.process.stop('SIGTERM');
  }

  /** Replaces the voter's disk with the saved copy. */
  async revertDisk(): Promise<void> {
    const { dataDir } = this.voter;
    await this.voter.process.stop('SIGKILL');
    rmSync(dataDir, { recursive: true });
    renameSync(`${dataDir}.old`, dataDir);
  }

  async revert(...flags: string[]): Promise<void> {
    await this.revertDisk();
    await this.start(...flags);
  }

  /** Stops the voter, runs `conclavectl recover`, and starts it as usual. */
  async recover(...args: string[]): Promise<void> {
    await this.voter.process.stop('SIGKILL');
    const flags = this.cluster.memberArguments(this.voter);
    const { code, stdout, stderr } = await runApp('cli', ['recover', ...args, '--', ...flags]);
    if (code !== 0 || !stdout.includes('is prepared')) throw new Error(stdout + stderr);
    await this.start();
  }

  async restoreAtStart(): Promise<void> {
    await wipe(this.voter);
    await this.start(
      `--restore-from=${this.backupUrl}`,
      `--restore-to-revision=${this.savedRevision}`,
    );
  }

  async restoreOffline(...command: string[]): Promise<void> {
    const { name, dataDir, peerUrl } = this.voter;
    await wipe(this.voter);
    const identity = [`--name=${name}`, `--initial-cluster=${name}=${peerUrl}`];
    const location = [`--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`];
    const { code, stderr } = await runApp('cli', [...command, ...identity, ...location]);
    if (code !== 0) throw new Error(stderr);
    this.restoreOutput = stderr;
    await this.start();
  }

  async promoteStandby(): Promise<void> {
    await this.voter.process.stop('SIGKILL');
    this.voter = this.standby;
    this.voter.flags = this.voter.flags.filter((flag) => flag !== '--standby');
    await this.recover('continue');
  }

  async startCopy(): Promise<void> {
    const copy = await this.cluster.reserve('staging');
    renameSync(`${this.voter.dataDir}.old`, copy.dataDir);
    this.cluster.startMember(copy, ['--force-new-cluster']);
    await healthy(copy);
  }
}
