import { type Index, hexId } from '@conclave/base';
import type { Replica } from '@conclave/replica';
import { type Machine, timeOfBound } from '@conclave/statemachine';
import type { Telemetry } from '@conclave/telemetry';

const SAMPLES_MAX = 1_024;
/** After this time, the operator is assumed to have given the standby up. */
const MISSING_MS = 86_400_000;

type Leader = Pick<Replica, 'isLeader' | 'commitIndex' | 'nowMs' | 'matchIndex' | 'memberId'> & {
  readonly machine: Pick<Replica['machine'], 'members'>;
};

/** Measures what each standby would lose if the other members were lost now. */
export class StandbyLag {
  /** When the commit index was seen to grow, for the entries that some standby lacks. */
  #samples: { readonly index: Index; readonly atMs: number }[] = [];

  /** Call this about once a second. */
  collect(probe: Pick<Telemetry, 'gauge' | 'clear'>, replica: Leader): void {
    const { commitIndex, nowMs, memberId } = replica;
    const standbys = replica.machine.members.filter(({ isStandby }) => isStandby);
    probe.gauge('conclave_server_is_standby', Number(standbys.some(({ id }) => id === memberId)));
    probe.clear('conclave_standby_lag_entries');
    probe.clear('conclave_standby_lag_seconds');
    const matches = new Map(
      replica.isLeader ? standbys.map(({ id }) => [id, replica.matchIndex(id) ?? 0]) : [],
    );
    if (commitIndex > (this.#samples.at(-1)?.index ?? 0))
      this.#samples.push({ index: commitIndex, atMs: nowMs });
    const lowest = Math.min(...matches.values());
    this.#samples = this.#samples.filter(({ index }) => index > lowest);
    // The oldest sample stays, so the lag of a standby that is away keeps its precision.
    if (this.#samples.length > SAMPLES_MAX)
      this.#samples = this.#samples.filter((_, i) => i % 2 === 0);
    for (const [id, match] of matches) {
      const labels = { member_id: hexId(id) };
      const sinceMs = this.#samples.find(({ index }) => index > match)?.atMs ?? nowMs;
      probe.gauge('conclave_standby_lag_entries', Math.max(0, commitIndex - match), labels);
      probe.gauge('conclave_standby_lag_seconds', (nowMs - sinceMs) / 1_000, labels);
    }
  }
}

export function missingStandbys(
  machine: Pick<Machine, 'missingStandbys' | 'recoveryStamp'>,
  wallMs: number,
): number {
  return wallMs - timeOfBound(machine.recoveryStamp ?? 0) < MISSING_MS
    ? machine.missingStandbys
    : 0;
}
