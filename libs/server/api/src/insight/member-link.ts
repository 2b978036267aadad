/**
 * A link to another member is dialled on first use, and again after it breaks. This is the polling
 * interval.
 */
import type { Channel } from '@conclave/base';
import type { Cancel, ReplicaView } from '@conclave/replica';

const LOOK_MS = 20;

/**
 * Passes `then` a channel to the member, or null if the member is disconnected or the timeout
 * passes.
 */
export function whenLinked(
  replica: ReplicaView,
  memberId: bigint,
  timeoutMs: number,
  then: (channel: Channel | null) => void,
): Cancel {
  const deadlineMs = replica.nowMs + timeoutMs;
  let cancel: Cancel = () => undefined;
  const look = (): void => {
    const channel = replica.memberChannel(memberId);
    const isHopeless = !replica.isConnected(memberId) || replica.nowMs >= deadlineMs;
    if (channel !== null || isHopeless) return then(channel);
    cancel = replica.after(LOOK_MS, look);
  };
  look();
  return () => cancel();
}
