/** What `conclavectl doctor` finds if it is given every peer URL, every data directory and the backup. */
import {
  ARCHIVE_MARKER,
  TaskSlot,
  buildCatalog,
  decodeManifest,
  decodeMarker,
  findLatestTimeline,
  timelinePrefix,
} from '@conclave/archive';
import {
  type ArchiveCopy,
  type DataSummary,
  type MemberCopy,
  type Survey,
  selectCluster,
} from '@conclave/recovery';
import { TaskQueue, readMemoryHome } from '@conclave/testkit';
import { decoded } from '../../archive/replay.js';
import type { Host } from '../../processes/host.js';
import { ARCHIVE_SETTINGS } from '../accident-scenario.js';
import { timelinesOf } from '../restore.js';
import type { Server } from '../server.js';
import type { World } from '../world.js';

/** A copy's label, and a member's data directory, is the name of its machine. */
export function surveyOf({ members }: World, archive: ArchiveCopy | null): Survey {
  const found = members.filter(({ isAway }) => !isAway).flatMap((server) => copyOf(server) ?? []);
  const copies = found.toSorted(
    (a, b) => Number(b.type === 'running') - Number(a.type === 'running'),
  );
  const unreadable = members
    .filter(({ waiting }) => waiting?.status.type === 'waiting' && waiting.status.hasData)
    .filter(({ host }) => !copies.some(({ label }) => label === host.name))
    .map(({ host }) => host.name);
  const waiting = members.flatMap((server) => {
    const status = server.waiting?.status;
    return status?.type === 'waiting' ? status : [];
  });
  const survey = {
    copies: archive ? [...copies, archive] : copies,
    uncompared: [],
    unreadable,
    waiting,
    notes: [],
  };
  return selectCluster(survey, copies.find(({ hasLeader }) => hasLeader)?.clusterId);
}

function copyOf(server: Server): MemberCopy | null {
  const { name: label } = server.host;
  const known = { label, name: server.flags.name, dataDir: label, hasForceRecord: false };
  const status = server.waiting?.status;
  if (status?.type === 'member') return { ...status, ...known, type: 'running' };
  if (server.member === null || server.network === null) {
    return directoryOf(server);
  }
  const { replica, opened } = server.member;
  const { lastIndex, cut } = opened.log;
  return {
    ...known,
    type: 'running',
    hasLeader: replica.leaderId !== 0n,
    clusterId: replica.clusterId,
    memberId: replica.memberId,
    lastIndex,
    lastTerm: opened.log.term(lastIndex) ?? cut.term,
    commitIndex: Math.min(replica.commitIndex, lastIndex),
    epochs: replica.timeline.epochs,
    archiveId: replica.machine.archive.archiveId,
    forkedPeers: replica.timeline.forks.map(({ peerId }) => peerId),
    members: replica.machine.members,
    autoJoins: server.deployment.bootstrap !== 'static',
  };
}

export function directoryOf(server: Server): MemberCopy | null {
  const { name: label } = server.host;
  const stored = readDirectory(server);
  const known = { label, name: '', dataDir: label, hasForceRecord: false, hasLeader: false };
  return stored && { ...stored, ...known, type: 'directory', isPrepared: server.request !== null };
}

function readDirectory(server: Server): Omit<DataSummary, 'dataDir' | 'hasForceRecord'> | null {
  const { home } = server.image();
  const { identity } = home;
  if (identity === null) return null;
  const queue = new TaskQueue();
  let summary: ReturnType<typeof readDirectory> = null;
  readMemoryHome(home, queue, (contents) => {
    if (contents instanceof Error) return;
    summary = { ...identity, ...contents, commitIndex: contents.committed.index };
  });
  queue.run();
  return summary;
}

/** Passes the latest point of the backup, or null. Its `url` is the ID of the timeline. */
export function readArchive(
  { deployment }: World,
  host: Host,
  done: (copy: ArchiveCopy | null) => void,
): void {
  const { archive } = deployment;
  if (archive === null) return done(null);
  const { objects } = archive;
  const context = { store: archive.connect(host), options: ARCHIVE_SETTINGS };
  let copy: ArchiveCopy | null = null;
  function* read() {
    const latest = yield* findLatestTimeline(context, timelinesOf(objects));
    if (latest.type !== 'found') return;
    const { timeline } = latest;
    const names = [...objects.keys()].filter((name) => name.startsWith(timelinePrefix(timeline)));
    const { ranges, fullBackups } = buildCatalog(timeline, names);
    const [last, full] = [ranges.at(-1)?.last, fullBackups.at(-1)];
    if (last === undefined || full === undefined) return;
    const { head } = decoded(objects, full.name, decodeManifest);
    copy = {
      type: 'archive',
      label: 'the backup',
      clusterId: BigInt(`0x${head.clusterId}`),
      members: head.members,
      archiveId: objects.has(ARCHIVE_MARKER)
        ? BigInt(`0x${decoded(objects, ARCHIVE_MARKER, decodeMarker).id}`)
        : 0n,
      lastIndex: last.index,
      lastTerm: last.term,
      commitIndex: last.index,
      url: timeline.id,
      keyFile: null,
      timeline: timeline.number,
      revision: last.revision,
      time: '',
    };
  }
  new TaskSlot().start(read(), () => done(copy));
}
