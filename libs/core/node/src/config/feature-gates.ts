/**
 * Reads `--feature-gates` and the equivalent older flags. `AllAlpha` and `AllBeta` set every gate
 * of their stage that is not set by name. A gate that has no effect in Conclave is accepted with a
 * warning.
 */
import { type ConfigProblems, type FlagName, parseBool } from '@conclave/process';
import type { NodeFlag, NodeFlags } from './flag-table.js';

export interface Gate {
  readonly stage: 'AllAlpha' | 'AllBeta';
  /** The reason why the gate has no effect, or null if it is implemented. */
  readonly why: string | null;
}

/** etcd's feature gates. Alpha gates are off by default, and beta gates are on. */
export const GATES: ReadonlyMap<string, Gate> = new Map([
  [
    'StopGRPCServiceOnDefrag',
    { stage: 'AllAlpha', why: 'defragmentation does not block requests' },
  ],
  ['InitialCorruptCheck', { stage: 'AllAlpha', why: null }],
  ['CompactHashCheck', { stage: 'AllAlpha', why: null }],
  [
    'TxnModeWriteWithSharedBuffer',
    { stage: 'AllBeta', why: 'transactions do not copy a read buffer' },
  ],
  ['LeaseCheckpoint', { stage: 'AllAlpha', why: null }],
  ['LeaseCheckpointPersist', { stage: 'AllAlpha', why: null }],
  [
    'SetMemberLocalAddr',
    { stage: 'AllAlpha', why: 'the operating system selects the local address' },
  ],
  [
    'FastLeaseKeepAlive',
    { stage: 'AllBeta', why: 'a lease renewal always waits for earlier commits' },
  ],
  [
    'PriorityRequest',
    { stage: 'AllAlpha', why: 'lease revocations always have priority under load' },
  ],
]);

const OLDER_FLAGS: readonly (readonly [FlagName<NodeFlag, 'bool'>, string])[] = [
  ['experimental-initial-corrupt-check', 'InitialCorruptCheck'],
  ['experimental-compact-hash-check-enabled', 'CompactHashCheck'],
  ['experimental-enable-lease-checkpoint', 'LeaseCheckpoint'],
  ['experimental-enable-lease-checkpoint-persist', 'LeaseCheckpointPersist'],
];

/** Returns the names of the enabled gates. */
export function featureGates(
  read: NodeFlags,
  { errors, warnings }: ConfigProblems,
): ReadonlySet<string> {
  const given = new Map<string, boolean>();
  for (const [flag, gate] of OLDER_FLAGS) if (read.bool(flag)) given.set(gate, true);
  for (const part of read.text('feature-gates').split(',')) {
    if (part !== '') parseGate(part, given, errors);
  }
  const on = new Set<string>();
  for (const [name, { stage, why }] of GATES) {
    const fallback = stage === 'AllBeta';
    const value = given.get(name);
    if (why !== null && value !== undefined && value !== fallback) {
      warnings.push(`feature gate ${name}=${value} has no effect: ${why}`);
    }
    if (value ?? given.get(stage) ?? fallback) on.add(name);
  }
  if (on.has('LeaseCheckpointPersist') && !on.has('LeaseCheckpoint')) {
    const text = 'enabling feature gate LeaseCheckpointPersist requires enabling feature gate';
    errors.push(`${text} LeaseCheckpoint`);
  }
  return on;
}

/** Parses one `Name=value` pair, with etcd's error messages. */
function parseGate(part: string, given: Map<string, boolean>, errors: string[]): void {
  const at = part.indexOf('=');
  const name = (at < 0 ? part : part.slice(0, at)).trim();
  if (at < 0) return void errors.push(`missing bool value for ${name}`);
  const text = part.slice(at + 1).trim();
  const value = parseBool(text);
  if (value === null) {
    const why = `strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`;
    errors.push(`invalid value of ${name}=${text}, err: ${why}`);
  } else if (!GATES.has(name) && name !== 'AllAlpha' && name !== 'AllBeta') {
    errors.push(`unrecognized feature gate: ${name}`);
  } else given.set(name, value);
}
