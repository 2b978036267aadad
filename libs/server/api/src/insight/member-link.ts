/** Links to other members are dialled by the first question, and again after they broke. */
import type { Channel } from '@conclave/base';
import type { Cancel, ReplicaView } from '@conclave/replica';

const LOOK_MS = 20;

/** Gives `then` a channel to a member once there is one; null: there was none in time. */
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
