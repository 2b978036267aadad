/**
 * Checks that revisions are monotonic per gateway or member process. No response, not even that of
 * a serializable read, may have a lower revision than one that the process returned before the
 * call.
 */
import { LeaseRevokeResponse } from '@conclave/wire';
import { Method } from '../workload/requests.js';
import type { Finding, Operation } from './history.js';

const METHODS: ReadonlySet<string> = new Set([Method.RANGE, Method.PUT, Method.DELETE, Method.TXN]);

interface ObservedResponse {
  readonly op: Operation;
  readonly revision: number;
}

export function checkMonotonicRevisions(operations: readonly Operation[]): Finding[] {
  const byProcess = new Map<string, ObservedResponse[]>();
  for (const op of operations) {
    if (op.outcome.type !== 'ok' || op.serverProcess === undefined || !METHODS.has(op.method))
      continue;
    // Decodes only the header, which is field 1 of every response.
    const revision = LeaseRevokeResponse.decode(op.outcome.response).header?.revision ?? 0;
    const responses = byProcess.get(op.serverProcess) ?? [];
    responses.push({ op, revision });
    byProcess.set(op.serverProcess, responses);
  }
  return [...byProcess].flatMap(([serverProcess, responses]) =>
    checkProcess(serverProcess, responses),
  );
}

function checkProcess(serverProcess: string, responses: readonly ObservedResponse[]): Finding[] {
  const findings: Finding[] = [];
  const returned = [...responses].sort((a, b) => a.op.ret - b.op.ret);
  let next = 0;
  let seen = 0;
  for (const { op, revision } of [...responses].sort((a, b) => a.op.call - b.op.call)) {
    for (; (returned[next] as ObservedResponse).op.ret < op.call; next++) {
      seen = Math.max(seen, (returned[next] as ObservedResponse).revision);
    }
    if (revision >= seen) continue;
    const text = `operation ${op.id} of ${op.client} returned revision ${revision} from ${serverProcess}, which had already returned ${seen}`;
    findings.push({ rule: 'C6', text });
  }
  return findings;
}
