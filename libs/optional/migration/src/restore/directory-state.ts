/** The state in an etcd data directory: its database, plus the WAL entries after it. */
import type { Engine, Revision } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { v2Rows } from '@conclave/v2-service';
import { EtcdDirectory, type EtcdPaths } from '../etcd-files/data-directory.js';
import { type EtcdRelease, findInstalledEtcd } from '../etcd-files/etcd-release.js';
import type { ProgressReporter } from '../progress-reporter.js';
import { replay } from '../replay/replay.js';
import { readV2Keys } from '../replay/v2-keys.js';
import type { FilledState, StateSource } from './new-member.js';
import { RowWriter, copyEtcdState } from './state-rows.js';

/** The revision of an empty store. */
const FIRST_REVISION = 1;

export interface EtcdSource extends EtcdPaths {
  /** The release that wrote the directory, if the operator specified it. */
  readonly release?: EtcdRelease | null;
  /** A value of PATH in which to look for etcd if the release is needed but not specified. */
  readonly searchPath?: string;
}

export class EtcdDirectoryState implements StateSource {
  readonly feature = FEATURE_SUPPORTED;
  readonly #directory: EtcdDirectory;
  readonly #source: EtcdSource;
  #notices: readonly string[] = [];

  private constructor(directory: EtcdDirectory, source: EtcdSource) {
    this.#directory = directory;
    this.#source = source;
  }

  static async open(source: EtcdSource, bar: ProgressReporter): Promise<EtcdDirectoryState> {
    const { show } = bar;
    return new EtcdDirectoryState(await EtcdDirectory.open(source, show), source);
  }

  /** Lines for the operator about the WAL entries that had no effect. Complete after `fill`. */
  get notices(): readonly string[] {
    return this.#notices;
  }

  #uncommittedNotices(): readonly string[] {
    const { wal, committed } = this.#directory;
    let requests = 0;
    // A leader's first entry is empty.
    for (let i = committed + 1; i <= wal.last; i++) if (wal.entry(i).data.length > 0) requests++;
    if (requests === 0) return [];
    return [
      `skipped requests at the end of the WAL (${requests}) that this member had not recorded as ` +
        'committed. If members were killed, restart the etcd cluster, stop it cleanly, and migrate again',
    ];
  }

  async fill(engine: Engine, bar: ProgressReporter): Promise<FilledState> {
    const { database, wal, saved, applied, committed } = this.#directory;
    const writer = new RowWriter(engine);
    let revision: Revision = FIRST_REVISION;
    if (database !== null) {
      revision = await copyEtcdState(database, writer, bar.show);
    }
    const v2 = readV2Keys(saved, wal, committed);
    if (v2 !== null) await writer.add(v2Rows(v2));
    await writer.end();
    this.#notices = this.#uncommittedNotices();
    if (database !== null && committed > applied) {
      const { release = null, searchPath = '' } = this.#source;
      const replayed = await replay(engine, this.#directory, database, this.feature, {
        release,
        findInstalled: () => findInstalledEtcd(searchPath, wal.lastWriteMs),
      });
      revision = replayed.revision;
      this.#notices = [...replayed.notices, ...this.#notices];
    }
    return { revision, hash: null };
  }

  close(): void {
    this.#directory.close();
  }
}
