/** The uses of a point of an archive: a new member, a snapshot file, or a range of keys. */
import { createHash, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import type { RestoreTarget, TimelineName } from '@conclave/archive';
import { openBackup, readBack, writeBackup } from '../backup-writing.js';
import { type Engine, type Revision, assertDefined, concatBytes } from '@conclave/base';
import { createBackups } from '@conclave/member';
import type { RangeResult } from '@conclave/mvcc';
import { type Epoch, forgetOldCluster } from '@conclave/statemachine';
import { type KeyValue, RangeRequest, RangeResponse } from '@conclave/wire';
import {
  type FilledState,
  type ProgressReporter,
  type StateSource,
  writeOps,
} from '@conclave/migration';
import { renameDurablySync } from '@conclave/storage/files';
import { type ArchiveReader, type ArchiveSource, withArchive } from './archive-reader.js';
import type { OfflineMachine } from './offline-machine.js';
import { type ReplayPlan, planRestoreTo } from './plan-restore.js';
import {
  type ReplayedState,
  type RestoredPoint,
  withFallback,
  withReplayedState,
  withScratchState,
} from './replay-archive.js';

/** The state at a point, as the source of a new member. */
export class ArchiveState implements StateSource {
  readonly #archive: ArchiveReader;
  readonly #plan: ReplayPlan;
  #filled: { readonly point: RestoredPoint; readonly feature: number } | null = null;

  private constructor(archive: ArchiveReader, plan: ReplayPlan) {
    this.#archive = archive;
    this.#plan = plan;
  }

  /** `create` must fill an empty engine from the state. It is called again if an object is unusable. */
  static restore<T>(
    archive: ArchiveReader,
    plan: ReplayPlan,
    create: (state: StateSource) => Promise<T>,
  ): Promise<{ readonly member: T; readonly point: RestoredPoint }> {
    return withFallback(archive, plan, async (next) => {
      const state = new ArchiveState(archive, next);
      const member = await create(state);
      return { member, point: assertDefined(state.#filled, 'the state was filled').point };
    });
  }

  get feature(): number {
    return assertDefined(this.#filled, 'the feature number is known after fill').feature;
  }

  async fill(engine: Engine, bar: ProgressReporter): Promise<FilledState> {
    this.#filled = await withReplayedState(this.#archive, this.#plan, engine, bar, (state) =>
      Promise.resolve({ point: state.point, feature: state.offline.machine.feature }),
    );
    await writeOps(engine, forgetOldCluster());
    return this.#filled.point;
  }

  close(): void {}
}

// Writes a point of an archive as the file that `snapshot save` would have produced at that time.

/** The file appears only when it is complete. It replaces an existing file. */
export async function writeArchivedSnapshot(
  archive: ArchiveReader,
  plan: ReplayPlan,
  file: string,
  bar: ProgressReporter,
): Promise<RestoredPoint & { readonly epochs: readonly Epoch[] }> {
  const part = `${file}.part`;
  // A bad path fails here, before the replay.
  if (fs.statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw new Error(`${file} exists and is not a regular file`);
  }
  fs.writeFileSync(part, '', { mode: 0o600 });
  try {
    const point = await withFallback(archive, plan, (next) =>
      withScratchState(archive, next, bar, async (state) => {
        await writeSnapshot(state, part, () => archive.source.signal?.throwIfAborted());
        return { ...state.point, epochs: state.offline.machine.timeline.epochs };
      }),
    );
    renameDurablySync(part, file);
    return point;
  } finally {
    bar.end();
    fs.rmSync(part, { force: true });
  }
}

async function writeSnapshot(
  { engine, offline, manifest: { head }, point }: ReplayedState,
  file: string,
  onProgress: () => void,
): Promise<void> {
  const backups = createBackups({
    clusterId: BigInt(`0x${head.clusterId}`),
    memberId: BigInt(`0x${head.memberId}`),
    version: head.version,
    machine: offline.machine,
    clock: { wallMs: () => point.timeMs, monotonicMs: () => 0 },
    engine: () => engine,
    throttle: (_, resume) => resume(),
    sha256: () => createHash('sha256'),
    newId: () => randomBytes(8).toString('hex'),
    // The reader also reports the failure.
    fatal: () => undefined,
  });
  try {
    // The state is captured when a batch ends.
    const [reader] = await Promise.all([openBackup(backups), offline.flush()]);
    await writeBackup(file, reader, onProgress);
    await readBack(file, reader);
  } finally {
    await new Promise<void>((resolve) => backups.release(resolve));
  }
}

// Reads a range of keys as it was at a point of an archive.

/** A page of the largest values still fits in memory. */
const PAGE_KEYS = 32;

type KeyRange = Pick<RangeRequest, 'key' | 'rangeEnd'>;

export interface ArchivedRange {
  readonly timeline: TimelineName;
  readonly revision: Revision;
  /** In key order. It can be iterated more than once, until `use` returns. */
  readonly kvs: AsyncIterable<KeyValue>;
}

export function withArchivedRange<T>(
  source: ArchiveSource,
  target: RestoreTarget,
  range: KeyRange,
  bar: ProgressReporter,
  use: (point: ArchivedRange) => Promise<T>,
): Promise<T> {
  return withArchive(source, async (archive) =>
    withFallback(archive, await planRestoreTo(archive, target), (plan) =>
      withScratchState(archive, plan, bar, ({ offline, point }) => {
        bar.end();
        const kvs = { [Symbol.asyncIterator]: () => readKeys(offline, range) };
        return use({ timeline: plan.timeline, revision: point.revision, kvs });
      }).finally(() => bar.end()),
    ),
  );
}

async function* readKeys(offline: OfflineMachine, range: KeyRange): AsyncGenerator<KeyValue> {
  for (let { key } = range; ;) {
    const request = RangeRequest.create({ key, rangeEnd: range.rangeEnd, limit: PAGE_KEYS });
    const result = await offline.wait<RangeResult>((done) => {
      offline.machine.store.range(request, done);
    });
    if (!result.ok) throw new Error(`cannot read the restored keys: ${result.code}`);
    // The store can reuse the buffer of a response.
    const { kvs, more } = RangeResponse.decode(new Uint8Array(result.body));
    yield* kvs;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    key = concatBytes([last.key, Uint8Array.of(0)]);
  }
}
