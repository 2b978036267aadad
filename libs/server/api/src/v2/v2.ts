/**
 * etcd's v2 key API, except watches. Errors of the v2 store are part of the response, while cluster
 * failures are the status of the call.
 */
import { V2Listing, V2StoreError, type V2Store, validateV2Request } from '@conclave/v2';
import { Feature } from '@conclave/statemachine';
import { RequestField, V2Request, V2Response } from '@conclave/wire';
import { concatBytes } from '@conclave/base';
import type { ApiContext } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';

const NS_PER_MS = 1_000_000n;
/** Every member holds all v2 keys in memory. */
const KEYS_BYTES_MAX = 512 * 1024 * 1024;
const FEATURE_POLL_MS = 50;
const EVENT_FIELD = 4;

export function doV2(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = V2Request.decode(body);
  call.hold(() =>
    whenV2(api, (isSupported) => {
      if (!isSupported) call.fail('unknown-request');
      else if (request.method === 'GET' || request.method === 'HEAD') get(api, call, request);
      else change(api, call, request);
    }),
  );
}

/**
 * Waits until the cluster supports the v2 API, which takes about a second after bootstrap. Fails
 * immediately if a member of an older release prevents it.
 */
export function whenV2(api: ApiContext, done: (isSupported: boolean) => void): () => void {
  const { replica, requestTimeoutMs } = api;
  const endMs = replica.nowMs + requestTimeoutMs;
  let cancel = (): void => undefined;
  const poll = (): void => {
    const { feature, members } = replica.machine;
    if (feature >= Feature.V2) return done(true);
    const isOld = members.some((member) => member.feature > 0 && member.feature < Feature.V2);
    if (isOld || replica.nowMs >= endMs) return done(false);
    cancel = replica.after(FEATURE_POLL_MS, poll);
  };
  poll();
  return () => cancel();
}

function nowNs(api: ApiContext): bigint {
  return BigInt(Math.floor(api.replica.clock.wallMs())) * NS_PER_MS;
}

/** Encodes a response with the current Raft index and term. */
export function v2Response(api: ApiContext, response: Partial<V2Response>): Uint8Array {
  const { commitIndex, term } = api.replica;
  return V2Response.encode(
    V2Response.create({ ...response, raftIndex: commitIndex, raftTerm: term }),
  );
}

export function v2Failure(api: ApiContext, { code, cause }: V2StoreError): Uint8Array {
  const { index } = api.replica.machine.v2;
  return v2Response(api, { etcdIndex: index, error: { code, cause, index } });
}

function get(api: ApiContext, call: UnaryCall, request: V2Request): void {
  call.metricType = 'V2Get';
  if (request.quorum) api.linearizable(call, () => read(api, call, request));
  else read(api, call, request);
}

function read(api: ApiContext, call: UnaryCall, request: V2Request): void {
  const store: V2Store = api.replica.machine.v2;
  const node = store.nodeAt(request.path);
  const { gets } = api.v2Times;
  if (node instanceof V2StoreError) {
    gets.fail++;
    return call.reply(v2Failure(api, node));
  }
  gets.success++;
  const { index } = store;
  const options = {
    isRecursive: request.recursive,
    isSorted: request.sorted,
    nowNs: nowNs(api),
    prefix: (length: number) =>
      concatBytes([v2Response(api, { etcdIndex: index }), eventTag(length)]),
  };
  const { scheduler } = api.ports;
  call.hold(() =>
    new V2Listing(options, scheduler, (response) => call.reply(response)).start(node),
  );
}

/**
 * Encodes the tag and length of `V2Response.event`, so that a large listing can be appended in
 * chunks.
 */
function eventTag(length: number): Uint8Array {
  const out = [EVENT_FIELD * 8 + 2];
  for (; length > 127; length = Math.floor(length / 128)) out.push((length & 127) | 128);
  out.push(length);
  return Uint8Array.from(out);
}

function change(api: ApiContext, call: UnaryCall, request: V2Request): void {
  const { method } = request;
  if (method !== 'PUT' && method !== 'POST' && method !== 'DELETE') {
    return call.fail('unknown-method');
  }
  const error = validateV2Request(request);
  if (error !== null) return call.reply(v2Failure(api, error));
  if (method !== 'DELETE') {
    const cost = request.path.length + request.val.length;
    if (!api.quotas.admitV2(call, cost) || !api.checkQuota(call, cost)) return;
    if (api.replica.machine.v2.bytes + cost > KEYS_BYTES_MAX) return call.fail('no-space');
  }
  const body = V2Request.encode(rebaseExpiration(request, nowNs(api)));
  api.write(call, RequestField.V2, body, (response) => {
    // Concatenating protobuf messages merges them: the applied result, and the Raft index and term.
    call.reply(concatBytes([response, v2Response(api, {})]));
  });
}

/** Rebases the expiration time from the caller's clock to this member's clock. */
function rebaseExpiration(request: V2Request, time: bigint): V2Request {
  const { expiration, time: callerTime } = request;
  const isCounted = expiration !== 0n && callerTime !== 0n;
  // Wraps around as an int64, so that an excessive TTL behaves as in etcd.
  const moved = isCounted ? BigInt.asIntN(64, expiration + time - callerTime) : expiration;
  return { ...request, ID: 0n, time, expiration: moved };
}
