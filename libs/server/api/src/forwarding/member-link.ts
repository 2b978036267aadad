/**
 * A link to another member is dialled on first use, and again after it breaks. This is the polling
 * interval.
 */
import type { Channel } from '@conclave/base';
import type { Cancel, ReplicaView } from '@conclave/replica';
import { type Codec, DecodeError } from '@conclave/wire';

const POLL_MS = 20;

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
  const poll = (): void => {
    const channel = replica.memberChannel(memberId);
    const isHopeless = !replica.isConnected(memberId) || replica.nowMs >= deadlineMs;
    if (channel !== null || isHopeless) return then(channel);
    cancel = replica.after(POLL_MS, poll);
  };
  poll();
  return () => cancel();
}

/** Decodes a response from another member. Returns null if it is malformed. */
export function decodeResponse<T>(codec: Codec<T>, bytes: Uint8Array): T | null {
  try {
    return codec.decode(bytes);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
