/**
 * Recovers a data directory over which an older copy of itself was written, so that it holds files
 * from two points in time. The member continues from the state and log that reach the highest index.
 *
 * Invariants: a member with peers never continues if it is known to have lost entries or votes. A
 * directory that is rejected stays unchanged, and all files of one that is recovered are preserved.
 */
import { ConclaveError, type Probe, REPLACE_MEMBER_ADVICE } from '@conclave/base';
import { type LogContinuation, MixedLog } from '@conclave/log';
import { PROGRESS_KEY } from '@conclave/snapshot';
import { readStateSummary } from '@conclave/statemachine';
import { type MixedDirectory, RocksEngine } from '@conclave/storage';
import type { SnapshotMeta } from '@conclave/wire';

const DAMAGE_CODES: readonly unknown[] = ['corrupt', 'ECORRUPT', 'missing', 'other-member'];

interface RecoveryPoint {
  readonly staged: string;
  readonly state: SnapshotMeta & { readonly peerURLs: readonly string[] };
  readonly log: LogContinuation;
}

/** Does nothing unless the directory is mixed. Throws `rolled-back` if the member must not start. */
export async function recoverMixedDirectory(
  directory: MixedDirectory,
  mayForce: (peerURLs: readonly string[]) => Promise<boolean>,
  probe: Probe,
): Promise<void> {
  const evidence = directory.evidence ?? logEvidence(directory);
  if (evidence === null) return;
  const rejection = (reason: string): Error =>
    new ConclaveError(
      'rolled-back',
      `data directory ${directory.path} mixes two points in time, because an older copy was ` +
        `written over it (${evidence}); ${reason}`,
    );
  try {
    const problems = new Set<string>();
    const point = await findLatestPoint(directory, problems);
    if (point === null) {
      throw rejection(
        `neither is complete (${[...problems].join('; ')}); ${REPLACE_MEMBER_ADVICE}; ` +
          'if it is the only member, move the directory aside, then restore a backup or put the copy into an empty directory',
      );
    }
    const { staged, state, log } = point;
    const isLost = log.loss === 'certain' || (log.loss === 'unknown' && directory.isLogOverwritten);
    if (isLost && hasPeers(directory, state) && !(await mayForce(state.peerURLs))) {
      throw rejection(
        `this member may have lost votes and acknowledged entries, so it cannot safely rejoin; ${REPLACE_MEMBER_ADVICE}; ` +
          'if it is the newest copy, start it with --force-new-cluster',
      );
    }
    const preserved = directory.preserve(`mixed-${new Date().toISOString().replace(/[-:.]/g, '')}`);
    const outcome =
      log.loss === 'none'
        ? 'continuing from the later one, which is complete'
        : `continuing from index ${log.lastIndex}, and any later writes are lost`;
    // This precedes the switch, so that a crash cannot make the loss silent.
    probe.log('warn', `the data directory mixes two points in time; ${outcome}`, {
      'data-dir': directory.path,
      evidence,
      'applied-index': state.index,
      'last-index': log.lastIndex,
      ...(problems.size === 0 ? {} : { skipped: [...problems].join('; ') }),
      advice: `an older copy was written over the directory; its files are preserved in ${preserved} until you delete them`,
    });
    directory.switchTo(staged, log.writeSync());
  } finally {
    directory.removeStaged();
  }
}

function readLog({ logDisk, identity, current }: MixedDirectory): MixedLog {
  return new MixedLog(logDisk, identity, current.firstSegment);
}

function logEvidence(directory: MixedDirectory): string | null {
  try {
    return readLog(directory).evidence;
  } catch (error) {
    // Opening the log reports the same error.
    if (error instanceof ConclaveError) return null;
    throw error;
  }
}

function hasPeers(directory: MixedDirectory, { confState }: SnapshotMeta): boolean {
  const ids = [...confState.voters, ...confState.votersOutgoing, ...confState.learners];
  return directory.hasKnownPeers || ids.some((id) => id !== directory.identity.memberId);
}

/** Adds the reason to `problems` for each version of the state that cannot be used. */
async function findLatestPoint(
  directory: MixedDirectory,
  problems: Set<string>,
): Promise<RecoveryPoint | null> {
  const states: Omit<RecoveryPoint, 'log'>[] = [];
  for (const version of directory.stateVersions()) {
    const staged = directory.stage(version);
    try {
      states.push({ staged, state: await readPosition(staged) });
    } catch (error) {
      problems.add(`${version.manifest}: ${damage(error).replaceAll(staged, version.directory)}`);
    }
  }
  // A later state needs less of the log, and no earlier one can be continued any further.
  for (const { staged, state } of states.sort((a, b) => b.state.index - a.state.index)) {
    try {
      const log = readLog(directory).continueAfter(state);
      if (log !== null) return { staged, state, log };
      problems.add(`the WAL does not continue the state at index ${state.index}`);
    } catch (error) {
      problems.add(damage(error));
      break;
    }
  }
  return null;
}

/** Returns the message. An I/O error or a newer format is no reason to skip data, and is rethrown. */
function damage(error: unknown): string {
  if (error instanceof ConclaveError && DAMAGE_CODES.includes(error.code)) return error.message;
  throw error;
}

async function readPosition(staged: string): Promise<RecoveryPoint['state']> {
  const engine = await RocksEngine.open(staged, undefined, { memoryBytes: 0 });
  try {
    return await new Promise((resolve, reject) => {
      engine.get([PROGRESS_KEY], (failure, [progress]) => {
        if (failure !== null) return reject(new ConclaveError(failure.code, failure.message));
        if (progress) return reject(new ConclaveError('missing', 'the snapshot is incomplete'));
        readStateSummary(engine, (error, meta) => {
          if (meta === null) return reject(new Error(`cannot load the state: ${error}`));
          const peerURLs = meta.members.flatMap((member) => member.peerURLs);
          resolve({ index: meta.index, term: meta.term, confState: meta.confState, peerURLs });
        });
      });
    });
  } finally {
    await new Promise((closed) => engine.close(closed));
  }
}
