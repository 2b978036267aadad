/**
 * A link to another member is dialled on first use, and again after it breaks. This is the polling
 * interval.
 */
import type { Channel, EndOrigin, RequestHeaders, StatusCode } from '@conclave/base';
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
  let channel: Channel | null = null;
  const isDecided = (): boolean => {
    channel = replica.memberChannel(memberId);
    return channel !== null || !replica.isConnected(memberId);
  };
  return pollUntil(replica, { intervalMs: POLL_MS, timeoutMs }, isDecided, () => then(channel));
}

/** Sends all requests of a call to another member, and collects up to as many responses. */
export function callMember(
  channel: Channel,
  { method, metadata, timeoutMs }: Pick<RequestHeaders, 'method' | 'metadata' | 'timeoutMs'>,
  requests: readonly Uint8Array[],
  done: (responses: Uint8Array[], code: StatusCode, message: string, origin?: EndOrigin) => void,
): Cancel {
  const responses: Uint8Array[] = [];
  const call = channel.open(method, metadata, timeoutMs, {
    message: (bytes) => void (responses.length < requests.length && responses.push(bytes)),
    ended: (code, message, origin) => done(responses, code, message, origin),
    drained: () => undefined,
  });
  for (const request of requests) call.send(request);
  call.halfClose();
  return () => call.cancel();
}

/** Returns null if the message is malformed. */
export function tryDecode<T>(codec: Codec<T>, bytes: Uint8Array): T | null {
  try {
    return codec.decode(bytes);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/** Checks `isReady` now and then every `intervalMs`. Passes `done` false if the timeout passes first. */
export function pollUntil(
  replica: ReplicaView,
  { intervalMs, timeoutMs }: { readonly intervalMs: number; readonly timeoutMs: number },
  isReady: () => boolean,
  done: (isReady: boolean) => void,
): Cancel {
  const deadlineMs = replica.nowMs + timeoutMs;
  let cancel: Cancel | null = null;
  const poll = (): void => {
    if (isReady()) done(true);
    else if (replica.nowMs >= deadlineMs) done(false);
    else cancel = replica.after(intervalMs, poll);
  };
  poll();
  return () => cancel?.();
}
