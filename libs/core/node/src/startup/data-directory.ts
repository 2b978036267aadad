/** The data directory during start-up. Except in a dry run, it is locked before it is read. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { encodeUtf8, ConclaveError, REPLACE_MEMBER_ADVICE } from '@conclave/base';
import { type Done, type OpenedMember, type StartupDisk, openMember } from '@conclave/member';
import { KV_OPTIONS } from '@conclave/mvcc';
import { type DataFacts, FORCE_RECORD } from '@conclave/recovery';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { readDirectory, findDamagedFiles, salvageDirectory } from '@conclave/storage/inspect';
import { isLockedByAnother, loadLimit, SYSTEM_SCHEDULER } from '@conclave/process';
import {
  MemberDirectory,
  MixedDirectory,
  NODE_FS,
  RequestFiles,
  checkDataDirectory,
  copyMemberAside,
  findPreviousData,
  lockFile,
  moveMemberAside,
  readMemberLayout,
  settleLogMove,
  syncDirectorySync,
  hasUnrecordedWrites,
} from '@conclave/storage';
import { storeIdentity } from '../config/derived-identity.js';
import type { StartContext } from '../start-context.js';
import { refuseEtcdData } from './etcd-data.js';
import { type MixedInspection, inspectMixed } from './mixed-directory.js';
import { asPromise, settle } from './settle.js';
import type { StartupFeatures } from '../node-features.js';

/** An unpacked key takes about 300 bytes, so a small index takes at most an eighth of each capacity. */
const BYTES_PER_UNPACKED_KEY = 2_400;

export class DataDirectory implements StartupDisk {
  readonly #context: StartContext;
  readonly #features: StartupFeatures;
  readonly #isDryRun: boolean;
  readonly #path: string;
  #home: MemberDirectory | null = null;
  #mixed: MixedInspection | null = null;

  constructor(context: StartContext, features: StartupFeatures, isDryRun: boolean) {
    this.#context = context;
    this.#features = features;
    this.#isDryRun = isDryRun;
    this.#path = path.resolve(context.config.dataDir);
  }

  get request(): RequestFiles {
    return new RequestFiles(this.#home?.locked.data ?? this.#path);
  }

  get home(): MemberDirectory {
    if (this.#home === null) throw new Error('the data directory is not locked');
    return this.#home;
  }

  readonly joinRecord: StartupDisk['joinRecord'] = {
    read: () => this.#readFile('join'),
    write: (bytes) => this.home.joinFile.write(bytes),
  };

  readonly forceRecord: StartupDisk['forceRecord'] = {
    read: () => this.#readFile(FORCE_RECORD)?.toString() ?? null,
    write: (text) => {
      if (text !== null) return this.home.files.replaceSync(FORCE_RECORD, encodeUtf8(text));
      const { member } = this.home.locked;
      fs.rmSync(path.join(member, FORCE_RECORD), { force: true });
      syncDirectorySync(NODE_FS, member);
    },
  };

  readonly inspect: StartupDisk['inspect'] = (done) => this.#step(() => this.#inspect(), done);
  readonly read: StartupDisk['read'] = (done) =>
    this.#step(() => readDirectory(this.#path, this.#readOptions), done);
  readonly salvage: StartupDisk['salvage'] = (finish, done) =>
    this.#step(() => salvageDirectory(this.home, this.#readOptions, finish), done);
  readonly open: StartupDisk['open'] = (bootstrap, done, skipEntry = '') =>
    this.#step(() => this.#open(bootstrap, skipEntry), done);
  readonly unmix: StartupDisk['unmix'] = (done) =>
    this.#step(() => this.#mixed?.recover(this.home, timestamp()) ?? Promise.resolve(), done);
  readonly moveAside: StartupDisk['moveAside'] = (cause, done) =>
    this.#step(() => this.#moveAside(cause), done);
  readonly copyAside: StartupDisk['copyAside'] = (requestMs, done) =>
    this.#step(() => this.#copyAside(requestMs), done);

  readonly convert: StartupDisk['convert'] = (done) =>
    settle(this.#features.etcdData.convert(this.#context.config, this.#context.telemetry), done);

  readonly restore: StartupDisk['restore'] = (identity, known, point, done) =>
    settle(
      this.#load().then((home) =>
        this.#features.backups.restore(this.#context, point, home, { ...identity, members: known }),
      ),
      done,
    );

  /** A start can wait for hours between two steps, and each finds its files by path. */
  #step<T>(work: () => Promise<T>, done: Done<T>): void {
    settle(Promise.resolve(this.#home?.checkInPlace()).then(work), done);
  }

  async unlock(): Promise<void> {
    await this.#home?.close();
    this.#home = null;
  }

  /** The file system of the temporary directory may be read-only. The next start removes this one. */
  get #scratch(): string | undefined {
    return this.#isDryRun ? undefined : this.#inMember('checkpoint-1');
  }

  get #readOptions(): { scratch: string | undefined; walDir: string | null } {
    return { scratch: this.#scratch, walDir: this.#context.config.walDir };
  }

  #inMember(name: string): string {
    return path.join(this.#path, 'member', name);
  }

  #readFile(name: string): Buffer | null {
    return fs.existsSync(this.#inMember(name)) ? fs.readFileSync(this.#inMember(name)) : null;
  }

  async #lock(): Promise<void> {
    const { walDir, memory, derivedIdentity } = this.#context.config;
    const stateOptions = { memoryBytes: memory.engineBytes };
    const copies = this.#features.newCopyDetector?.();
    this.#home = await MemberDirectory.lock(this.#path, walDir, stateOptions, copies);
    settleLogMove(this.#path, walDir);
    if (derivedIdentity !== null) storeIdentity(this.#path, derivedIdentity);
  }

  async #inspect(): Promise<DataFacts> {
    const { config } = this.#context;
    if (await this.#features.etcdData.needsConversion(config))
      return { type: 'etcd', refusal: null };
    const etcd = refuseEtcdData(config);
    if (etcd !== null) return etcd;
    if (this.#isDryRun) checkDataDirectory(this.#path);
    else if (this.#home === null) await this.#lock();
    const layout = readMemberLayout(this.#path, config.walDir && path.resolve(config.walDir));
    if (layout === null) return { type: 'empty', previous: findPreviousData(this.#path) };
    const [damage] = (await findDamagedFiles(this.#path)).values();
    if (damage !== undefined) throw damageError(damage.message);
    const isInUse = this.#isDryRun && isLockedByAnother(lockFile(this.#inMember('')));
    this.#mixed = isInUse
      ? null
      : await inspectMixed(new MixedDirectory(this.#path, layout), this.#scratch);
    return {
      type: 'member',
      identity: layout.identity,
      mixed: this.#mixed?.facts ?? null,
      isInUse,
    };
  }

  async #load(): Promise<MemberDirectory> {
    const { home } = this;
    home.load();
    for (const warning of home.warnings.splice(0)) this.#context.telemetry.log('warn', warning);
    return home;
  }

  async #open(
    bootstrap: Parameters<StartupDisk['open']>[0],
    skipEntry: string,
  ): Promise<OpenedMember> {
    const { config, telemetry: probe, hooks } = this.#context;
    const capacity = config.memoryHost.plan().state;
    const options = {
      logSegmentBytes: config.logSegmentBytes,
      store: {
        compactionBatchRows: config.compactionBatchLimit,
        cacheBytesMax: config.memory.storeCacheBytes,
        spareBytes: config.memory.spareBytes,
        smallIndexKeys: Math.min(
          KV_OPTIONS.smallIndexKeys,
          capacity.totalBytes / BYTES_PER_UNPACKED_KEY,
          capacity.heapBytes / BYTES_PER_UNPACKED_KEY,
        ),
        responseBytesMax: config.memory.responseBytes,
      },
      featureSupported: FEATURE_SUPPORTED,
      ...(config.auth.token.type === 'simple' ? { tokenTtlMs: config.auth.token.ttlMs } : {}),
      skipEntry,
    };
    const home = await this.#load();
    if (bootstrap === null) await this.#checkUnrecordedWrites(home);
    const ports = {
      probe,
      scheduler: SYSTEM_SCHEDULER,
      fatal: hooks.fatal,
      v2: this.#features.newV2State?.(),
      loadLimit: loadLimit(),
    };
    return asPromise((done) =>
      openMember(home, bootstrap, options, ports, (failure, member) =>
        done(member ?? (failure as Error)),
      ),
    );
  }

  /**
   * Opening the state deletes the tables that its manifest lacks, so the log must still have their
   * entries.
   */
  async #checkUnrecordedWrites({ current }: MemberDirectory): Promise<void> {
    if (!hasUnrecordedWrites(this.#inMember(`state-${current.stateNumber}`))) return;
    const { damage } = await readDirectory(this.#path, this.#readOptions);
    if (damage !== null) throw damageError(damage);
  }

  async #moveAside(cause: string): Promise<void> {
    await this.unlock();
    const isRequested = cause === 'saved';
    const walDir = isRequested ? this.#context.config.walDir : null;
    const saved = await moveMemberAside(this.#path, `${cause}-${timestamp()}`, walDir);
    this.#logSaved(`moved the ${isRequested ? 'previous' : 'unusable'} data aside`, saved);
    await this.#lock();
  }

  async #copyAside(requestMs: number): Promise<void> {
    const saved = copyMemberAside(
      this.#path,
      `saved-${timestamp(requestMs)}`,
      this.#context.config.walDir,
    );
    this.#logSaved('copied the data before the recovery', saved);
  }

  #logSaved(message: string, directory: string): void {
    this.#context.telemetry.log('warn', message, {
      path: directory,
      advice: 'the member never deletes this directory; delete it when you no longer need it',
    });
  }
}

function damageError(message: string): Error {
  return new ConclaveError('corrupt', `${message}; ${REPLACE_MEMBER_ADVICE}`);
}

function timestamp(ms = Date.now()): string {
  return new Date(ms).toISOString().replace(/[-:.]/g, '');
}
