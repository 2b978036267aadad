/**
 * Installs the failpoints at the boundaries between packages. Methods of the member's ports are
 * replaced in place by wrappers that evaluate a failpoint and then continue. The packages
 * themselves contain no failpoint code, and neither does a normal build.
 */
import type { DiskDone, Engine, EngineOp, LogDisk } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { MemberDirectory } from '@conclave/member';
import { compactionMark } from '@conclave/mvcc';
import type { FailpointHooks } from '@conclave/node';
import type { PeerTransport, SnapshotTransfer } from '@conclave/replica';
import type { StateMachine } from '@conclave/statemachine';
import type { WatchHub, WatchSink } from '@conclave/watch';
import { EntryType } from '@conclave/wire';
import type { FailpointName, Failpoints } from './failpoints.js';

export function failpointHooks(failpoints: Failpoints): FailpointHooks {
  const hit = (name: FailpointName): void => void failpoints.hit(name);
  const dropped = (id: bigint): boolean => isDropped(failpoints, id);
  return {
    member(parts) {
      onLogDisk(parts.home.logDisk, hit);
      onLog(parts.log, parts.home, hit);
      onEngine(parts.engine, hit);
      onMachine(parts.machine, hit);
      onBadEntry(parts.machine, failpoints);
    },
    links: (transport, snapshots, isLeader) => {
      onLinks(transport, snapshots, isLeader, dropped, hit);
    },
    watches: (watches) => onWatches(watches, hit),
    replica(replica) {
      const receive = replica.receive.bind(replica);
      replica.receive = (from, messages) => {
        if (!dropped(from)) receive(from, messages);
      };
    },
  };
}

type Hit = (name: FailpointName) => void;

/** Wraps `done` so that the failpoints are evaluated first if the operation succeeded. */
function before(done: DiskDone, hit: Hit, ...names: FailpointName[]): DiskDone {
  return (failure) => {
    if (failure === null) names.forEach(hit);
    done(failure);
  };
}

function onLogDisk(disk: LogDisk, hit: Hit): void {
  const write = disk.write.bind(disk);
  disk.write = (name, offset, chunks, done) => {
    hit('walBeforeSync');
    write(name, offset, chunks, before(done, hit, 'walAfterSync'));
  };
  const remove = disk.remove.bind(disk);
  disk.remove = (name, done) => remove(name, before(done, hit, 'raftAfterWALRelease'));
}

function onLog(log: DurableLog, directory: MemberDirectory, hit: Hit): void {
  const append = log.append.bind(log);
  log.append = (request, done) => {
    hit('raftBeforeSave');
    append(request, before(done, hit, 'raftAfterSave', 'raftBeforeAdvance'));
  };
  const reset = log.reset.bind(log);
  log.reset = (cut, publish, done) => {
    hit('raftBeforeSaveSnap');
    const published: typeof publish = (firstSegment, finish) => {
      hit('raftAfterSaveSnap');
      publish(firstSegment, finish);
    };
    reset(cut, published, done);
  };
  const switchTo = directory.switchTo.bind(directory);
  directory.switchTo = (current, done) => {
    hit('raftBeforeApplySnap');
    switchTo(current, before(done, hit, 'raftAfterApplySnap'));
  };
}

function onEngine(engine: Engine, hit: Hit): void {
  const write = engine.write.bind(engine);
  engine.write = (ops, done) => {
    const compacts = compactionHits(ops);
    for (const name of compacts) hit(`compactBefore${name}`);
    hit('beforeCommit');
    const after = compacts.map((name) => `compactAfter${name}` as const);
    write(ops, before(done, hit, 'afterCommit', ...after));
  };
  const flush = engine.flush.bind(engine);
  engine.flush = (done) => {
    hit('beforeCommit');
    flush(before(done, hit, 'afterCommit'));
  };
}

type CompactionHit = 'CommitScheduledCompact' | 'CommitBatch' | 'SetFinishedCompact';

/** Returns the compaction steps that this batch contains. */
function compactionHits(ops: readonly EngineOp[]): readonly CompactionHit[] {
  const marks = new Set(ops.map(compactionMark));
  const hits: CompactionHit[] = [];
  if (marks.has('scheduled')) hits.push('CommitScheduledCompact');
  if (marks.has('dropped')) hits.push('CommitBatch');
  if (marks.has('finished')) hits.push('SetFinishedCompact');
  return hits;
}

function onBadEntry(machine: StateMachine, failpoints: Failpoints): void {
  const prefetch = machine.prefetch.bind(machine);
  machine.prefetch = (entry, ready) => {
    const text = failpoints.hit('applyThrow');
    if (typeof text === 'string' && Buffer.from(entry.data).includes(text)) {
      throw new Error('failpoint applyThrow');
    }
    return prefetch(entry, ready);
  };
}

function onMachine(machine: StateMachine, hit: Hit): void {
  const apply = machine.apply.bind(machine);
  machine.apply = (entry, nowMs) => {
    const isConfChange = entry.type === EntryType.CONF_CHANGE;
    hit(isConfChange ? 'beforeApplyOneConfChange' : 'beforeApplyOneEntryNormal');
    return apply(entry, nowMs);
  };
  const takeBatch = machine.takeBatch.bind(machine);
  machine.takeBatch = () => {
    hit('commitBeforePreCommitHook');
    const batch = takeBatch();
    hit('commitAfterPreCommitHook');
    return batch;
  };
  const attach = machine.attach.bind(machine);
  machine.attach = (engine) => {
    hit('applyBeforeOpenSnapshot');
    onEngine(engine as Engine, hit);
    attach(engine);
    hit('applyAfterOpenSnapshot');
  };
}

function onLinks(
  transport: PeerTransport,
  snapshots: SnapshotTransfer,
  isLeader: () => boolean,
  dropped: (id: bigint) => boolean,
  hit: Hit,
): void {
  const send = transport.send.bind(transport);
  transport.send = (to, messages) => {
    hit(isLeader() ? 'raftBeforeLeaderSend' : 'raftBeforeFollowerSend');
    if (!dropped(to)) send(to, messages);
  };
  const channel = transport.channel.bind(transport);
  transport.channel = (id) => (dropped(id) ? null : channel(id));
  const sendSnapshot = snapshots.send.bind(snapshots);
  snapshots.send = (to, done) => {
    if (dropped(to)) done(null);
    else sendSnapshot(to, done);
  };
}

function onWatches(watches: WatchHub, hit: Hit): void {
  const open = watches.open.bind(watches);
  watches.open = (sink, header, rights) => {
    const wrapped: WatchSink = {
      ...sink,
      send(response, events) {
        hit('beforeSendWatchResponse');
        return sink.send(response, events);
      },
    };
    return open(wrapped, header, rights);
  };
}

function isDropped(failpoints: Failpoints, id: bigint): boolean {
  const value = failpoints.hit('raftDropPeer');
  if (value === null || value === false) return false;
  const ids = String(value).split(',');
  return ids.some((text) => text.trim().replace(/^0+(?=.)/, '') === id.toString(16));
}
