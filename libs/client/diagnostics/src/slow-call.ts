/**
 * Explains a slow request from the phases that `Insight.Slow` reports
 * (docs/guides/operators/monitoring.md).
 */
import { formatBytes } from '@conclave/base';
import { AuthService, MaintenanceService, type SlowCall } from '@conclave/wire';

const PHASES = [
  'propose',
  'log write',
  'replicate',
  'apply',
  'read index',
  'apply wait',
  'engine read',
  'ask leader',
] as const;

/**
 * `stalled` means that the member's event loop was blocked. `work` is time that no phase accounts
 * for.
 */
export type LatencyCause = (typeof PHASES)[number] | 'stalled' | 'work';

export interface LatencyPhase {
  readonly cause: LatencyCause;
  readonly us: number;
}

export interface SlowCallExplanation {
  readonly cause: LatencyCause;
  /** The time attributed to the cause, in microseconds. */
  readonly us: number;
  /** Completes "The request ...", such as `waited for the WAL write on m1`. */
  readonly reason: string;
  readonly advice: string;
  /**
   * Describes a stall before the request was read, which its latency does not include. Empty if
   * there was none.
   */
  readonly before: string;
  /** Consecutive phases that cover the entire request. */
  readonly waits: readonly LatencyPhase[];
}

const LARGE_RESPONSE_BYTES = 1_000_000;
/** Phases are reported in whole microseconds, so smaller gaps are rounding errors. */
const ROUNDING_US = 2;

/** `member` is the name of the member that served the request. */
export function explainSlowCall(call: SlowCall, member: string): SlowCallExplanation {
  const waits = splitIntoPhases(call);
  const sums = new Map<LatencyCause, number>();
  for (const { cause, us } of waits) sums.set(cause, (sums.get(cause) ?? 0) + us);
  // A stall lengthens whichever phase is running, so it takes precedence over the phases.
  if (call.stalledUs * 2 >= call.tookUs) sums.set('stalled', call.tookUs + 1);
  const [cause] = [...sums].toSorted((a, b) => b[1] - a[1])[0] ?? ['work' as const];
  const us = cause === 'stalled' ? call.stalledUs : (sums.get(cause) ?? 0);
  const [reason, advice] = describeCause(cause, call, member);
  const found = { cause, us: Math.min(us, call.tookUs), reason, waits };
  if (call.stalledBeforeUs <= call.tookUs) return { ...found, advice, before: '' };
  const ms = Math.round(call.stalledBeforeUs / 1_000);
  const before = `${member} was stalled for ${ms} ms before it read this request, so the client may have waited that much longer.`;
  return { ...found, advice: describeCause('stalled', call, member)[1], before };
}

function splitIntoPhases({ phases, tookUs }: SlowCall): readonly LatencyPhase[] {
  const waits: LatencyPhase[] = [];
  let atUs = 0;
  for (const phase of phases) {
    if (phase.fromUs > atUs + ROUNDING_US) waits.push({ cause: 'work', us: phase.fromUs - atUs });
    waits.push({ cause: causeOf(phase.name), us: phase.tookUs });
    atUs = phase.fromUs + phase.tookUs;
  }
  if (tookUs > atUs + ROUNDING_US) waits.push({ cause: 'work', us: tookUs - atUs });
  return waits;
}

/** A newer member may report phases that this release does not know. */
function causeOf(name: string): LatencyCause {
  return PHASES.find((phase) => phase === name) ?? 'work';
}

function describeCause(
  cause: LatencyCause,
  call: SlowCall,
  m: string,
): readonly [reason: string, cure: string] {
  switch (cause) {
    case 'propose':
      return [
        'waited for a leader to accept the proposal',
        `The cluster had no leader, or ${m} could not reach it. The Overview page shows the current leader and the state of each member.`,
      ];
    case 'log write':
      return [
        `waited for the WAL write on ${m}`,
        'A write completes only after it is synced to disk. Check for other I/O on that disk, or move the WAL to a faster, dedicated disk (--wal-dir).',
      ];
    case 'replicate':
      return [
        'waited for replication to a quorum',
        `${m} had already written the entry. Check disk latency and load on the other members, and the network between members.`,
      ];
    case 'apply':
      return [
        'waited for earlier requests to be applied',
        'Check for large transactions, range deletions or compactions at that time.',
      ];
    case 'read index':
      return [
        'waited for the leader to confirm the read index',
        'The network between members was slow, or the leader was busy. If slightly stale data is acceptable, use a serializable read, which skips this step.',
      ];
    case 'apply wait':
      return [
        `waited for ${m} to catch up with the leader`,
        `${m} was behind in applying entries. Check its disk and CPU usage, or send reads to another member.`,
      ];
    case 'engine read':
      return [`waited for ${m} to read from storage`, readAdvice(call)];
    case 'ask leader':
      return [
        'waited for a response from the leader',
        `The network between ${m} and the leader was slow, or the leader was busy.`,
      ];
    case 'stalled':
      return [
        `was delayed by an event-loop stall on ${m}`,
        'The process was starved of CPU, or one large request blocked the others. Allocate dedicated CPU cores, and check for large requests at that time.',
      ];
    case 'work':
      return describeWork(call, m);
  }
}

function readAdvice({ answerBytes }: SlowCall): string {
  const isLarge = answerBytes >= LARGE_RESPONSE_BYTES;
  const found = isLarge
    ? `The response was ${formatBytes(answerBytes)}.`
    : 'The request scanned many keys or read values that were not cached.';
  return `${found} Set a limit, paginate, or request keys only.`;
}

function describeWork({ method }: SlowCall, m: string): readonly [reason: string, cure: string] {
  if (method === AuthService.authenticate.path) {
    return [
      'waited for password verification',
      'Password hashing is deliberately slow to resist guessing. Reuse the token instead of authenticating for each request.',
    ];
  }
  if (method === MaintenanceService.hashKV.path || method === MaintenanceService.hash.path) {
    return [
      `waited for ${m} to hash the entire store`,
      'Hashing reads every key. It does not block other requests.',
    ];
  }
  return [
    `waited for ${m} to process the request`,
    'No other cause was recorded. The request or response was large, or the CPU was busy.',
  ];
}
