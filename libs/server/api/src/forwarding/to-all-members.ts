/**
 * Sends a request to all other members and collects their responses. Members that are down or run
 * an older release contribute nothing.
 */
import { type Channel, Status } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import type { Codec } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { forwardedMetadata, wasForwarded } from './to-leader.js';
import type { UnaryCall } from '../call/unary-call.js';
import { decodeAnswer, whenLinked } from './member-link.js';

/** Short, because a user is waiting for the result. */
const PATIENCE_MS = 1_000;

/**
 * Passes `done` the responses that arrived in time, and whether any are missing. A request that was
 * itself forwarded queries no other member.
 */
export function askOthers<Request, Response>(
  api: ApiContext,
  call: UnaryCall,
  codecs: { readonly request: Codec<Request>; readonly response: Codec<Response> },
  request: Request,
  done: (answers: readonly Response[], isPartial: boolean) => void,
): void {
  const { replica } = api;
  const others = wasForwarded(call.head.metadata)
    ? []
    : replica.machine.members.filter(
        ({ id }) => id !== replica.memberId && replica.isConnected(id),
      );
  const answers: Response[] = [];
  const cancels: Cancel[] = [];
  let left = others.length;
  /** The members that have neither responded nor reported the method as unimplemented. */
  let silent = others.length;
  let isOver = false;
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    for (const cancel of cancels) cancel();
    done(answers, silent > 0);
  };
  if (left === 0) return end();
  call.hold(() => {
    const body = codecs.request.encode(request);
    const metadata = forwardedMetadata(api, call.head, undefined);
    cancels.push(replica.after(PATIENCE_MS, end));
    const isLast = (): boolean => --left === 0;
    const ask = (channel: Channel | null): void => {
      if (channel === null) return void (isLast() && end());
      const asked = channel.open(call.head.method, metadata, PATIENCE_MS, {
        message: (bytes) => {
          const answer = decodeAnswer(codecs.response, bytes);
          if (answer !== null) answers.push(answer);
        },
        ended: (code) => {
          if (code === Status.OK || code === Status.UNIMPLEMENTED) silent--;
          if (isLast()) end();
        },
        drained: () => undefined,
      });
      asked.send(body);
      asked.halfClose();
      cancels.push(() => asked.cancel());
    };
    for (const { id } of others) cancels.push(whenLinked(replica, id, PATIENCE_MS, ask));
    return () => {
      isOver = true;
      for (const cancel of cancels) cancel();
    };
  });
}
