/**
 * Inspects a data directory over which an older copy of itself may have been written, and finds the
 * state and log that reach the highest index. All evidence is in the names and contents of the files.
 */
import { ConclaveError } from '@conclave/base';
import { type LogContinuation, MixedLog } from '@conclave/log';
import { type MixedData, readContents } from '@conclave/recovery';
import { messageOfDamage, readState } from '@conclave/storage/inspect';
import type { StateSummary } from '@conclave/statemachine';
import {
  FileLogDisk,
  type MemberDirectory,
  type MixedDirectory,
  type StateVersion,
  stateVersions,
} from '@conclave/storage';

export interface MixedInspection {
  readonly facts: MixedData;
  /** Preserves all files in `member.mixed-SUFFIX`, and continues from the point in `facts`. */
  recover(home: MemberDirectory, suffix: string): Promise<void>;
}

interface Point {
  readonly version: Required<StateVersion>;
  readonly state: StateSummary;
  readonly log: LogContinuation;
}

/** Returns null unless the directory is mixed. */
export async function inspectMixed(
  directory: MixedDirectory,
  scratch?: string,
): Promise<MixedInspection | null> {
  const evidence =
    directory.evidence ?? (await withLog(directory, (read) => logEvidence(directory, read)));
  if (evidence === null) return null;
  const problems = new Set<string>();
  const states: Omit<Point, 'log'>[] = [];
  for (const version of stateVersions(directory.member)) {
    const state = await readState(version, scratch);
    if (typeof state === 'string') problems.add(`${version.manifest}: ${state}`);
    else states.push({ version, state });
  }
  // A later state needs less of the log, and no earlier one can be continued any further.
  states.sort((a, b) => b.state.index - a.state.index);
  const point = await withLog(directory, (read) => findPoint(states, read, problems));
  return {
    facts: { evidence, problems: [...problems], point: point && describe(directory, point) },
    recover: (home, suffix) =>
      withLog(directory, (read) => {
        const { version, log } = findPoint(states, read, problems) as Point;
        directory.preserve(`mixed-${suffix}`);
        directory.switchTo(version, log.writeSync(), home.files);
      }),
  };
}

async function withLog<T>(
  { layout }: MixedDirectory,
  use: (read: () => MixedLog) => T,
): Promise<T> {
  const disk = new FileLogDisk(layout.logDirectory);
  try {
    return use(() => new MixedLog(disk, layout.identity, layout.current.firstSegment));
  } finally {
    await new Promise((closed) => disk.close(closed));
  }
}

function logEvidence({ stoppedIndex }: MixedDirectory, read: () => MixedLog): string | null {
  try {
    const { evidence, markedIndex } = read();
    const stopped = `the member had stopped at index ${stoppedIndex}, but its WAL ends before that`;
    return evidence ?? (stoppedIndex > markedIndex ? stopped : null);
  } catch (error) {
    // Opening the log reports the same error.
    if (error instanceof ConclaveError) return null;
    throw error;
  }
}

function findPoint(
  states: readonly Omit<Point, 'log'>[],
  read: () => MixedLog,
  problems: Set<string>,
): Point | null {
  try {
    for (const { version, state } of states) {
      const log = read().continueAfter(state);
      if (log !== null) return { version, state, log };
      problems.add(`the WAL does not continue the state at index ${state.index}`);
    }
  } catch (error) {
    problems.add(messageOfDamage(error as ConclaveError));
  }
  return null;
}

function describe(directory: MixedDirectory, { state, log }: Point): MixedData['point'] {
  const { lastIndex } = log;
  const { voters, votersOutgoing, learners } = state.confState;
  const ids = [...voters, ...votersOutgoing, ...learners, ...directory.knownPeerIds];
  const isLost =
    lastIndex < directory.stoppedIndex || (log.loss === 'unknown' && directory.isLogOverwritten);
  return {
    contents: { ...readContents(state, () => ({ commit: 0, term: 0, damage: null })), lastIndex },
    loss: isLost ? 'certain' : log.loss,
    hasPeers: ids.some((id) => id !== directory.layout.identity.memberId && !state.isRemoved(id)),
  };
}
