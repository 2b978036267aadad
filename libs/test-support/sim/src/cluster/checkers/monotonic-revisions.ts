/**
 * Checks that revisions are monotonic per gateway or member process. No response, not even that of
 * a serializable read, may have a lower revision than one that the process returned before the
 * call.
 */
import { LeaseRevokeResponse } from '@conclave/wire';
import { Method } from '../workload/requests.js';
import type { Finding, Operation } from './history.js';

const METHODS: ReadonlySet<string> = new Set([Method.RANGE, Method.PUT, Method.DELETE, Method.TXN]);

interface Answer {
  readonly op: Operation;
  readonly revision: number;
}

export function judgeSeen(operations: readonly Operation[]): Finding[] {
  const byDoor = new Map<string, Answer[]>();
  for (const op of operations) {
    if (op.outcome.type !== 'ok' || op.door === undefined || !METHODS.has(op.method)) continue;
    // Decodes only the header, which is field 1 of every response.
    const revision = LeaseRevokeResponse.decode(op.outcome.response).header?.revision ?? 0;
    const answers = byDoor.get(op.door) ?? [];
    answers.push({ op, revision });
    byDoor.set(op.door, answers);
  }
  return [...byDoor].flatMap(([door, answers]) => judgeDoor(door, answers));
}

function judgeDoor(door: string, answers: readonly Answer[]): Finding[] {
  const findings: Finding[] = [];
  const returned = [...answers].sort((a, b) => a.op.ret - b.op.ret);
  let next = 0;
  let seen = 0;
  for (const { op, revision } of [...answers].sort((a, b) => a.op.call - b.op.call)) {
    for (; (returned[next] as Answer).op.ret < op.call; next++) {
      seen = Math.max(seen, (returned[next] as Answer).revision);
    }
    if (revision >= seen) continue;
    const text = `operation ${op.id} of ${op.client} was answered at revision ${revision} by ${door}, which had shown ${seen}`;
    findings.push({ rule: 'C6', text });
  }
  return findings;
}
