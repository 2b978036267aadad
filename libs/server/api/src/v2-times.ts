/** What `/v2/stats` tells of this run of a member, and nothing else knows: since when, and how many reads. */
import type { ReplicaView } from '@conclave/replica';

export class V2Times {
  readonly startedMs: number;
  /** Since when there is this leader, by the clock on the wall. */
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
