/**
 * Decides whether `--force-new-cluster` acts (ADR 24).
 *
 * Invariants: the flag acts at most once while it stays set, and not if the running members can form
 * a quorum. Its outcome is recorded in the data directory before the member runs, so no member can
 * join in between. A start without the flag deletes the record.
 */
import { type BlobStore, ConclaveError, type Probe, decodeUtf8, encodeUtf8 } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { StateMachine } from '@conclave/statemachine';
import { EntryType, MemberChange, decodeConfChange } from '@conclave/wire';
import { sharesUrl } from '../join/join-rule.js';
import type { PeerHostPorts, RemoteCluster } from '../peers/peers.js';
import type { MemberIdentity } from './initial-log.js';
import { becomeSoleVoter } from './sole-voter.js';

/** The name of the record. Operators delete this file, so it must not change. */
export const FORCE_RECORD = 'force-new-cluster';
/** Far more than a cluster has. */
const QUERIES_MAX = 100;
const READ_BYTES_MAX = 4 * 1024 * 1024;

export interface ForcePorts extends Pick<PeerHostPorts, 'seeds' | 'fetchMembers'> {
  /** Holds the record. It must be lost, copied and moved together with the member's data. */
  readonly files: Pick<BlobStore, 'readSync' | 'replaceSync' | 'remove'>;
  /** The path of the record, for messages. */
  readonly recordPath: string;
}

type Outcome = 'done' | 'refused';
type Done = (failure: Error | null) => void;

/** Returns null if the flag has yet to act. A different `skipEntry` is a new request. */
export function forceOutcome(
  files: Pick<BlobStore, 'readSync'>,
  skipEntry: string,
): Outcome | null {
  const bytes = files.readSync(FORCE_RECORD);
  if (bytes === null) return null;
  const [outcome, skipped = ''] = decodeUtf8(bytes).trim().split(' ');
  if (skipEntry !== '' && skipEntry !== skipped) return null;
  return outcome === 'done' ? 'done' : 'refused';
}

function record({ files }: ForcePorts, outcome: Outcome, skipEntry: string): void {
  files.replaceSync(FORCE_RECORD, encodeUtf8(`${`${outcome} ${skipEntry}`.trim()}\n`));
}

interface ForcedMember extends MemberIdentity {
  readonly log: DurableLog;
  readonly machine: StateMachine;
  readonly bootstrapped: boolean;
}

/** Call this on every start, after the state is loaded and before the member runs. */
export function applyForceFlag(
  member: ForcedMember,
  flags: { readonly forceNewCluster?: boolean; readonly skipEntry?: string },
  ports: ForcePorts,
  probe: Probe,
  done: Done,
): void {
  const { forceNewCluster = false, skipEntry = '' } = flags;
  const { files, recordPath } = ports;
  if (!forceNewCluster) {
    if (files.readSync(FORCE_RECORD) === null) return done(null);
    return files.remove(FORCE_RECORD, (failure) => done(failure && new Error(failure.message)));
  }
  // A member that has replaced its data must not treat a leftover flag as new.
  if (member.bootstrapped) record(ports, 'done', skipEntry);
  if (forceOutcome(files, skipEntry) === 'done') {
    probe.log('warn', 'ignoring --force-new-cluster, which has already taken effect', {
      advice: `remove the flag; to recover from another loss of quorum, delete ${recordPath} and restart with the flag`,
    });
    return done(null);
  }
  refuseIfQuorum(member, knownPeerUrls(member), skipEntry, ports, (error) => {
    if (error !== null) return done(error);
    becomeSoleVoter(member, probe, (failure) => {
      if (failure === null) record(ports, 'done', skipEntry);
      done(failure);
    });
  });
}

/**
 * Queries `peerURLs`, the seeds and the members that they list. The refusal is recorded, because a
 * supervisor would otherwise retry until the other members happen to be down.
 */
export function refuseIfQuorum(
  self: Pick<MemberIdentity, 'clusterId' | 'memberId'>,
  peerURLs: readonly string[],
  skipEntry: string,
  ports: ForcePorts,
  done: Done,
): void {
  if (forceOutcome(ports.files, skipEntry) === 'refused') {
    return done(refusal('an earlier start found that the cluster had a quorum', ports));
  }
  const running = new Map<string, RemoteCluster>();
  const queried = new Set<string>();
  let pending = 1;
  const finish = (): void => {
    if (--pending > 0) return;
    if (!hasQuorum(self.memberId, running)) return done(null);
    record(ports, 'refused', skipEntry);
    const urls = [...running.keys()].sort().join(', ');
    done(refusal(`the cluster can form a quorum with the members that run at ${urls}`, ports));
  };
  const query = (url: string): void => {
    if (queried.has(url) || queried.size >= QUERIES_MAX) return;
    queried.add(url);
    pending++;
    ports.fetchMembers([url], (_failure, cluster) => {
      if (cluster?.clusterId === self.clusterId) {
        running.set(url, cluster);
        for (const { peerURLs: urls } of cluster.members) urls.forEach(query);
      }
      finish();
    });
  };
  [...peerURLs, ...ports.seeds].forEach(query);
  finish();
}

/** This member counts as running, because a start without the flag would complete the quorum. */
function hasQuorum(selfId: bigint, running: ReadonlyMap<string, RemoteCluster>): boolean {
  const urls = [...running.keys()];
  return [...running.values()].some(({ members, hasLeader }) => {
    const voters = members.filter(({ isLearner }) => !isLearner);
    const up = voters.filter(({ id, peerURLs }) => id === selfId || sharesUrl(peerURLs, urls));
    return hasLeader === true || 2 * up.length > voters.length;
  });
}

function refusal(reason: string, { recordPath }: ForcePorts): Error {
  return new ConclaveError(
    'has-quorum',
    `refusing --force-new-cluster: ${reason}; start this member without the flag. To discard ` +
      `the other members and their writes anyway, stop them, delete ${recordPath} and start again`,
  );
}

/** The state omits the members that were added after its last flush. */
function knownPeerUrls({ log, machine, memberId }: ForcedMember): string[] {
  const urls = machine.members.flatMap(({ id, peerURLs }) => (id === memberId ? [] : peerURLs));
  for (let next = machine.appliedIndex + 1; next <= log.lastIndex;) {
    for (const { type, data, index } of log.readSync(next, log.lastIndex + 1, READ_BYTES_MAX)) {
      next = index + 1;
      if (type !== EntryType.CONF_CHANGE) continue;
      const { members } = MemberChange.decode(decodeConfChange(data).context);
      urls.push(
        ...members.flatMap((m) => (m.ID === memberId ? [] : (m.raftAttributes?.peerUrls ?? []))),
      );
    }
  }
  return urls;
}
