/** The in-memory statistics of this process for `/v2/stats`: start times and read counts. */
import type { ReplicaView } from '@conclave/replica';

export class V2Times {
  readonly startedMs: number;
  /** The wall-clock time of the last leader change. */
  leaderSinceMs: number;
  readonly gets = { success: 0, fail: 0 };

  constructor(replica: Pick<ReplicaView, 'clock' | 'leaderId' | 'onLeaderChange'>) {
    this.startedMs = replica.clock.wallMs();
    this.leaderSinceMs = this.startedMs;
    let leaderId = replica.leaderId;
    replica.onLeaderChange(() => {
      if (replica.leaderId === leaderId) return;
      leaderId = replica.leaderId;
      this.leaderSinceMs = replica.clock.wallMs();
    });
  }
}
