/** The state in the data directory of an etcd: what its database holds, and the log behind that. */
import type { Engine, Revision } from '@conclave/base';
import { FEATURE_SUPPORTED, v2Rows } from '@conclave/statemachine';
import { RowWriter } from './engine-writes.js';
import type { FilledState, StateSource } from './new-member.js';
import type { ProgressReporter } from './progress-reporter.js';
import { EtcdDirectory, type EtcdPlaces } from './data-directory.js';
import { replay } from './replay.js';
import { takeAlarms, takeState } from './taken-state.js';
import { takeV2Keys } from './v2-keys.js';

/** Of a store that nothing was written to. */
const FIRST_REVISION = 1;

export class EtcdDirectoryState implements StateSource {
  readonly feature = FEATURE_SUPPORTED;
  readonly #directory: EtcdDirectory;

  private constructor(directory: EtcdDirectory) {
    this.#directory = directory;
  }

  static async open(places: EtcdPlaces, bar: ProgressReporter): Promise<EtcdDirectoryState> {
    const show = (bytes: number, of: number): void => bar.show(bytes, of);
    return new EtcdDirectoryState(await EtcdDirectory.open(places, show));
  }

  /** Requests at the end of the log that only this member is known to have. */
  get undecided(): number {
    const { wal, committed } = this.#directory;
    let requests = 0;
    // A leader's first entry asks for nothing.
    for (let i = committed + 1; i <= wal.last; i++) if (wal.entry(i).data.length > 0) requests++;
    return requests;
  }

  async fill(engine: Engine, bar: ProgressReporter): Promise<FilledState> {
    const { database, wal, saved, applied, committed } = this.#directory;
    const writer = new RowWriter(engine);
    let revision: Revision = FIRST_REVISION;
    if (database !== null) {
      revision = await takeState(database, writer, (bytes, of) => bar.show(bytes, of));
      if (committed > applied) await takeAlarms(database, writer);
    }
    const v2 = takeV2Keys(saved, wal, committed);
    if (v2 !== null) await writer.add(v2Rows(v2));
    await writer.end();
    if (committed > applied) revision = await replay(engine, wal, this.#directory, this.feature);
    return { revision, hash: null };
  }

  close(): void {
    this.#directory.close();
  }
}
