/** Reads a range of keys as it was at a point of an archive. */
import { type RestoreTarget, type TimelineName, decodeManifest } from '@conclave/archive';
import { type Revision, concatBytes } from '@conclave/base';
import type { RangeResult } from '@conclave/mvcc';
import { type KeyValue, RangeRequest, RangeResponse } from '@conclave/wire';
import { NO_PROGRESS, type ProgressReporter } from '../progress-reporter.js';
import { type ArchiveSource, withArchive } from './archive-reader.js';
import type { OfflineMachine } from './offline-machine.js';
import { planRestoreTo } from './plan-restore.js';
import { withFallback } from './replay-archive.js';
import { withScratchState } from './scratch-state.js';

/** A page of the largest values still fits in memory. */
const PAGE_KEYS = 32;

type KeyRange = Pick<RangeRequest, 'key' | 'rangeEnd'>;

export interface ArchiveOrigin {
  readonly clusterId: bigint;
  /** The timeline of the point. */
  readonly timeline: TimelineName;
  /** The timelines that were considered, oldest first. */
  readonly timelines: readonly TimelineName[];
}

export interface ArchivedRange extends ArchiveOrigin {
  readonly revision: Revision;
  /** In key order. It can be iterated more than once, until `use` returns. */
  readonly kvs: AsyncIterable<KeyValue>;
}

interface ArchivedRangeOptions {
  readonly bar?: ProgressReporter;
  /** Called before the replay. It can throw to reject the archive. */
  readonly check?: (origin: ArchiveOrigin) => void;
}

export function withArchivedRange<T>(
  source: ArchiveSource,
  target: RestoreTarget,
  range: KeyRange,
  { bar = NO_PROGRESS, check }: ArchivedRangeOptions,
  use: (point: ArchivedRange) => Promise<T>,
): Promise<T> {
  return withArchive(source, async (archive) =>
    withFallback(archive, await planRestoreTo(archive, target), async (plan) => {
      const { head } = await archive.read(plan.full.name, decodeManifest);
      const clusterId = BigInt(`0x${head.clusterId}`);
      const origin = { clusterId, timeline: plan.timeline, timelines: archive.timelines };
      check?.(origin);
      return withScratchState(archive, plan, bar, ({ offline, point }) => {
        bar.end();
        const kvs = { [Symbol.asyncIterator]: () => readKeys(offline, range) };
        return use({ ...origin, revision: point.revision, kvs });
      }).finally(() => bar.end());
    }),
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
