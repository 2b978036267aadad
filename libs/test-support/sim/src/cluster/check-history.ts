/** Runs all checkers on the recorded history. The first finding becomes the run's failure. */
import { encodeUtf8, prefixRangeEnd, toByteString } from '@conclave/base';
import { v2StoreOf } from '@conclave/v2-service';
import { DecodeError } from '@conclave/wire';
import { ExitCode, type ExitCode as Code } from '../failure.js';
import type { Cluster } from './cluster.js';
import { GUEST } from './workload/guest.js';
import { checkExactlyOnce } from './checkers/exactly-once.js';
import type { Finding } from './checkers/history.js';
import { checkLeases } from './checkers/lease.js';
import { checkLists } from './checkers/list-append.js';
import { type QueueItem, checkQueue } from './checkers/queue.js';
import { checkRegisters } from './checkers/linearizability.js';
import { ModelStore } from './checkers/model-store.js';
import { checkRevisions } from './checkers/revision.js';
import { checkPermissions } from './checkers/permissions.js';
import { checkMonotonicRevisions } from './checkers/monotonic-revisions.js';
import { checkUnknownOutcomes } from './checkers/unknown-outcomes.js';
import { checkWatches } from './checkers/watch.js';
import type { SimMember } from './processes/member.js';
import type { LockRecord } from './workload/lock-client.js';
import { Method } from './workload/requests.js';
import { QUEUE } from './workload/v2-client.js';

/** `atHead` means that every watcher has had time to catch up. */
export function checkHistory(cluster: Cluster, atHead: boolean): void {
  try {
    runCheckers(cluster, atHead);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    cluster.fail(ExitCode.CORRECTNESS, 'C6', `invalid response: ${error.message}`);
  }
}

function runCheckers(cluster: Cluster, atHead: boolean): void {
  const { operations, oracle, scenario, watchRecords, leaseRecords } = cluster;
  const { commits, compactions, leaseEnds } = oracle;
  const history = { operations, commits, compactions };
  const guestOperations = operations.filter((op) => op.client.startsWith(GUEST));
  const report = (findings: readonly Finding[]): void => {
    for (const { rule, text } of findings) {
      cluster.trace.note('sim', `finding ${rule}: ${text}`);
      cluster.fail(exitCodeFor(rule), rule, text);
    }
  };
  report(checkRevisions(history));
  report(checkExactlyOnce(operations, commits, (key) => key.startsWith('u/')));
  report(checkRegisters(operations, (key) => key.startsWith('r/')));
  report(checkLists(operations));
  report(checkMonotonicRevisions(operations));
  report(checkUnknownOutcomes(operations, commits, oracle.effects));
  report(checkPermissions(oracle.permissions, guestOperations, cluster.guestEvents));
  report(checkWatches(history, watchRecords, atHead));
  report(checkLeases(leaseRecords, leaseEnds, scenario.driftPpm / 1_000_000));
  report(checkLocks(new ModelStore(commits), cluster.lockRecords));
  report(cluster.archive?.check() ?? []);
  const appends = operations.filter((op) => op.method === Method.V2_DO);
  if (atHead) report(checkQueue(appends, finalQueue(cluster), cluster.queueObservations));
}

function exitCodeFor(rule: string): Code {
  if (rule === 'C5' || rule === 'C7') return ExitCode.LIVENESS;
  return rule === 'C6' || rule === 'C8' || rule === 'I13' ? ExitCode.CORRECTNESS : ExitCode.SAFETY;
}

/** Reads the queue from the most up-to-date member. All members have converged by now. */
function finalQueue({ members }: Cluster): QueueItem[] {
  const applied = (member: SimMember): number => member.replica?.appliedIndex ?? -1;
  const [newest] = members.toSorted((a, b) => applied(b) - applied(a));
  const queue =
    newest?.replica && v2StoreOf(newest.replica.machine).tree.root.children?.get(QUEUE)?.children;
  const items = [...(queue?.values() ?? [])];
  return items
    .map(({ name, value }) => ({ index: Number(name), value }))
    .sort((a, b) => a.index - b.index);
}

/** Checks that each client that acquired a lock owned the oldest key under the lock's prefix. */
export function checkLocks(store: ModelStore, records: readonly LockRecord[]): Finding[] {
  const findings: Finding[] = [];
  for (const { client, prefix, key, revision } of records) {
    const waiting = store.list(encodeUtf8(prefix), prefixRangeEnd(encodeUtf8(prefix)), revision);
    waiting.sort((a, b) => a.createRevision - b.createRevision);
    const first = waiting[0];
    if (first !== undefined && toByteString(first.key) === key) continue;
    const owner = first === undefined ? 'nobody' : toByteString(first.key);
    const text = `${client} holds ${key} at revision ${revision}, but ${owner} is first in the queue`;
    findings.push({ rule: 'C6', text });
  }
  return findings;
}
