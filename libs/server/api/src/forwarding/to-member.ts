/**
 * Routes a request that names a member to that member, which checks the caller's permissions
 * itself. Its response is relayed unchanged.
 *
 * A forwarded request is never forwarded again, because members may disagree about the membership.
 * An unreachable member is reported as FAILED_PRECONDITION, which gateways and clients do not
 * retry.
 */
import { type Channel, type Metadata, Status, hexId } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import type { ApiContext } from '../context.js';
import { wasForwarded, forwardedMetadata } from './to-leader.js';
import type { UnaryCall } from '../call/unary-call.js';
import { whenLinked } from './member-link.js';

const LINK_MS = 3_000;

export interface ForwardOptions {
  /** How long to wait for the member. Defaults to the request timeout. */
  readonly waitMs?: number;
  /** The method to call on the other member. Defaults to the call's own. */
  readonly method?: string;
}

/** Runs `serve` if `memberId` is this member or 0n, and otherwise forwards the request. */
export function serveAtMember(
  api: ApiContext,
  call: UnaryCall,
  memberId: bigint,
  body: Uint8Array,
  serve: () => void,
  options: ForwardOptions = {},
): void {
  const { replica } = api;
  if (memberId === 0n || memberId === replica.memberId) return serve();
  const isKnown = replica.machine.members.some(({ id }) => id === memberId);
  if (!isKnown || wasForwarded(call.headers.metadata)) {
    return call.end(Status.NOT_FOUND, `conclave: member ${hexId(memberId)} not found`);
  }
  call.hold(() =>
    whenLinked(replica, memberId, LINK_MS, (channel) => {
      if (channel === null) failUnreachable(api, call, memberId, 'is not connected');
      else forward(api, call, memberId, body, channel, options);
    }),
  );
}

function forward(
  api: ApiContext,
  call: UnaryCall,
  memberId: bigint,
  body: Uint8Array,
  channel: Channel,
  { waitMs = Number.POSITIVE_INFINITY, method = call.headers.method }: ForwardOptions,
): void {
  const { replica, requestTimeoutMs } = api;
  const metadata: Metadata = forwardedMetadata(api, call.headers, undefined);
  const timeoutMs = Math.min(call.headers.timeoutMs ?? requestTimeoutMs, requestTimeoutMs, waitMs);
  let response: Uint8Array | null = null;
  let late: Cancel = () => undefined;
  call.hold(() => {
    const peerCall = channel.open(method, metadata, timeoutMs, {
      message: (bytes) => void (response = bytes),
      ended: (code, message, origin) => {
        late();
        if (origin === 'lost' || origin === 'unsent') {
          failUnreachable(api, call, memberId, 'disconnected during the request');
        } else if (code !== Status.OK) call.end(code, message);
        else if (response === null) call.end(Status.INTERNAL, 'the member sent no response');
        else call.reply(response);
      },
      drained: () => undefined,
    });
    peerCall.send(body);
    peerCall.halfClose();
    // Links do not enforce deadlines.
    late = replica.after(timeoutMs, () => {
      peerCall.cancel();
      failUnreachable(api, call, memberId, `did not respond within ${Math.round(timeoutMs)} ms`);
    });
    return () => {
      late();
      peerCall.cancel();
    };
  });
}

function failUnreachable(api: ApiContext, call: UnaryCall, memberId: bigint, what: string): void {
  const { machine, memberId: ownId } = api.replica;
  const nameOf = (id: bigint): string => {
    const name = machine.members.find((member) => member.id === id)?.name ?? '';
    return name === '' ? hexId(id) : name;
  };
  const text = `conclave: member ${nameOf(memberId)} ${what} (reported by ${nameOf(ownId)})`;
  call.end(Status.FAILED_PRECONDITION, text);
}
