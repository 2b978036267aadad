/**
 * Starts a recovery if the archive shows that this cluster has gone back in time without one, because its
 * disks were reverted or a recovery was undone (ADR 33). No start and no request waits for this.
 *
 * A restore drill or a staging cluster may write to the same archive. Whatever it writes while this process
 * runs is ignored, and so is a timeline that began while this cluster was serving. The archive shows that
 * in two ways: by an overlap record, or by an upload of this cluster after the other was restored.
 */
import type { Index, Revision } from '@conclave/base';
import { memberProposal } from '@conclave/replica';
import { REUSED_REVISIONS_WARNING, revisionBound } from '@conclave/statemachine';
import { RecoveryStart, RequestField } from '@conclave/wire';
import { type TimelineName, formatId, overlapName } from '../format/object-names.js';
import { type Timeline, isNewer, lastPoint, readTimelines } from '../latest-timeline.js';
import type { UploadContext } from './ports.js';
import { type Steps, createRecord, readObject, wait } from './task.js';

const TIMEOUT_MS = 5_000;
/** An object from further in the future shows that this member's clock was reverted too. */
const CLOCK_ERROR_MS_MAX = 5_000;

/** This cluster's timeline, and its last entry in the archive. */
interface OwnTimeline {
  readonly timeline: TimelineName;
  readonly tail: { readonly index: Index };
}

export class LateRecovery {
  readonly #context: UploadContext;
  readonly #startMs: number;
  /** `stamp` is the cluster's recovery stamp when the evidence was found. */
  #evidence: { highestRevision: Revision; needsAllMembers: boolean; stamp: number | null } | null =
    null;

  constructor(context: UploadContext) {
    this.#context = context;
    this.#startMs = context.clock.monotonicMs();
  }

  /**
   * A forced member may still be running behind a partition. If this side skipped too, gateways and fencing
   * tokens would prefer it to its successor. The forced start was undone only if every member is back.
   */
  get isDue(): boolean {
    const { machine, replica } = this.#context;
    if (this.#evidence === null || this.#evidence.stamp !== machine.recoveryStamp) return false;
    return (
      !this.#evidence.needsAllMembers ||
      machine.members.every(({ id }) => replica().isConnected(id))
    );
  }

  /** `isOvertaken` is true if the cursor's timeline ends with entries that this cluster lacks. */
  *examine(cursor: OwnTimeline, all: readonly TimelineName[], isOvertaken: boolean): Steps {
    const context = this.#context;
    const own = cursor.timeline;
    const names = [...(isOvertaken ? [own] : []), ...all.filter((one) => isNewer(one, own))];
    const stamp = context.machine.recoveryStamp;
    const evidence = { highestRevision: 0, needsAllMembers: false, stamp };
    let isFound = false;
    for (const timeline of yield* readTimelines(context, names)) {
      const isConcurrent = timeline.id !== own.id && (yield* this.#ranBeside(cursor, timeline));
      // If the cluster lost data for another reason, the revision gap must cover this timeline too.
      if (isConcurrent && !isOvertaken) continue;
      const last = yield* lastPoint(context, timeline);
      evidence.highestRevision = Math.max(evidence.highestRevision, last?.revision ?? 0);
      evidence.needsAllMembers ||= timeline.id !== own.id && !this.#isRestore(timeline);
      isFound ||= !isConcurrent && !this.#isDuringThisRun(last?.timeMs ?? timeline.createdMs ?? 0);
    }
    if (isFound) this.#evidence = evidence;
  }

  /**
   * Records the timelines that began during this run. The leader does that only once a minute, and the next
   * run could not tell them from an undone recovery. Call this only while the cluster has a leader.
   */
  *recordOverlaps(all: readonly TimelineName[]): Steps {
    const context = this.#context;
    const own = all.find(({ id }) => id === formatId(context.machine.archive.timelineId));
    if (own === undefined) return;
    const newer = all.filter((one) => isNewer(one, own));
    for (const { id, createdMs } of yield* readTimelines(context, newer)) {
      if (this.#isDuringThisRun(createdMs ?? 0))
        yield* createRecord(context, overlapName(own, id), {});
    }
  }

  *startIfDue(): Steps {
    if (this.#evidence === null || !this.isDue) return;
    const { options, clock, probe, replica } = this.#context;
    const { highestRevision } = this.#evidence;
    const skipsRevisions = options.revisionGap !== 'off';
    const bound = Math.max(1, revisionBound(clock.wallMs()));
    const request = RecoveryStart.create({
      skipsRevisions,
      highestRevision,
      revisionBound: bound,
    });
    const entry = memberProposal(RequestField.RECOVERY_START, RecoveryStart.encode(request));
    yield* wait((done) =>
      replica().propose(entry, TIMEOUT_MS, (result) =>
        done(result.ok ? null : `cannot start a recovery: ${result.code}`),
      ),
    );
    this.#evidence = null;
    probe.log('warn', 'the backup shows that this cluster has returned to older data', {
      'highest-revision': highestRevision,
      advice: skipsRevisions
        ? 'new writes skip the lost revisions; if clients have written since the start, restart those that watch or hold locks'
        : `${REUSED_REVISIONS_WARNING}; restart all clients that watch or hold locks`,
    });
  }

  /** Whether this cluster was still serving when `other` began. */
  *#ranBeside({ timeline: own, tail }: OwnTimeline, other: Timeline): Steps<boolean> {
    // A restore records where this timeline ended. A forced start records only what its member had.
    const endIndex = this.#isRestore(other) ? other.supersedes?.[own.id] : undefined;
    if (endIndex !== undefined && tail.index > endIndex) return true;
    return (yield* readObject(this.#context, overlapName(own, other.id))) !== null;
  }

  #isRestore({ origin }: Timeline): boolean {
    return origin !== formatId(BigInt(this.#context.machine.timeline.origin));
  }

  #isDuringThisRun(timeMs: number): boolean {
    const { clock } = this.#context;
    const ageMs = clock.wallMs() - timeMs;
    return ageMs > -CLOCK_ERROR_MS_MAX && ageMs < clock.monotonicMs() - this.#startMs;
  }
}
