/**
 * etcd's v2 key API. Errors of the v2 store are part of the response, while cluster
 * failures are the status of the call.
 */
import type { ReplicaView } from '@conclave/replica';
import { type V2Event, V2StoreError, V2StoreErrorCode } from './types.js';
import { V2Listing } from './listing.js';
import { validateV2Request } from './store.js';
import type { WaitQuery } from './event-window.js';
import { timeText } from './time-text.js';
import { followsUnknownGap } from '@conclave/statemachine';
import {
  RequestField,
  V2Request,
  V2Response,
  V2StatsRequest,
  V2StatsResponse,
  putNumber,
  sizeOfNumber,
} from '@conclave/wire';
import { Status, concatBytes, hexId, quoteText, quotedLengthMax } from '@conclave/base';
import { type ApiContext, ServerStreamingCall, type UnaryCall } from '@conclave/api';
import { v2StoreOf } from './v2-keys.js';
import type { V2Times } from './v2-times.js';

const NS_PER_MS = 1_000_000n;
/** Every member holds all v2 keys in memory. */
const KEYS_BYTES_MAX = 512 * 1024 * 1024;
/** The memory that a call has taken covers an event with shorter values. */
const SMALL_EVENT_LENGTH = 4_096;
const EVENT_FIELD = 4;

export function doV2(api: ApiContext, call: UnaryCall, body: Uint8Array, times: V2Times): void {
  const request = V2Request.decode(body);
  if (request.method === 'GET' || request.method === 'HEAD') get(api, call, request, times);
  else change(api, call, request);
}

export function nowNs({ clock }: ReplicaView): bigint {
  return BigInt(Math.floor(clock.wallMs())) * NS_PER_MS;
}

/** Encodes a response with the current Raft index and term. */
function v2Response(api: ApiContext, response: Partial<V2Response>): Uint8Array {
  const { commitIndex } = api.replica;
  return V2Response.encode(
    V2Response.create({ ...response, raftIndex: commitIndex, raftTerm: api.reportedTerm }),
  );
}

function v2Failure(api: ApiContext, { code, cause }: V2StoreError): Uint8Array {
  const { index } = v2StoreOf(api.replica.machine);
  return v2Response(api, { etcdIndex: index, error: { code, cause, index } });
}

function get(api: ApiContext, call: UnaryCall, request: V2Request, times: V2Times): void {
  call.metricType = 'V2Get';
  if (request.quorum) api.linearizable(call, () => read(api, call, request, times));
  else read(api, call, request, times);
}

function read(api: ApiContext, call: UnaryCall, request: V2Request, { gets }: V2Times): void {
  const { machine } = api.replica;
  let index = 0;
  const start = (): void => {
    const store = v2StoreOf(machine);
    const node = store.nodeAt(request.path);
    index = store.index;
    if (!(node instanceof V2StoreError)) return void listing.start(node);
    gets.fail++;
    listing.cancel();
    call.reply(v2Failure(api, node));
  };
  const options = {
    isRecursive: request.recursive,
    isSorted: request.sorted,
    nowNs: nowNs(api.replica),
    prefix: (length: number) =>
      concatBytes([v2Response(api, { etcdIndex: index }), eventTag(length)]),
    memory: {
      budget: machine.store.responses,
      admitted: start,
      rejected: () => call.fail('response-memory'),
    },
  };
  const listing = new V2Listing(options, api.ports.scheduler, (response) => {
    gets.success++;
    call.reply(response);
  });
  call.hold(() => {
    start();
    return () => listing.cancel();
  });
}

/**
 * Encodes the tag and length of `V2Response.event`, so that a large listing can be appended in
 * chunks.
 */
function eventTag(length: number): Uint8Array {
  const out = new Uint8Array(1 + sizeOfNumber(length));
  out[0] = EVENT_FIELD * 8 + 2;
  putNumber(length, out, 1);
  return out;
}

function change(api: ApiContext, call: UnaryCall, request: V2Request): void {
  const { method } = request;
  if (method !== 'PUT' && method !== 'POST' && method !== 'DELETE') {
    return call.fail('unknown-method');
  }
  const error = validateV2Request(request);
  if (error !== null) return call.reply(v2Failure(api, error));
  let isApplied = false;
  if (method !== 'DELETE') {
    const cost = request.path.length + request.val.length;
    if (!api.quotas.admitV2(call, cost) || !api.space.admit(call, cost)) return;
    if (v2StoreOf(api.replica.machine).bytes + cost > KEYS_BYTES_MAX) return call.fail('no-space');
    const bytes = largeEventBytes(api, request);
    if (bytes > 0) {
      const release = api.writeMemory.admitEvent(call, bytes);
      if (release === null) return;
      call.onFinished(() => (isApplied ? release() : afterBacklog(api, release)));
    }
  }
  const body = V2Request.encode(rebaseExpiration(request, nowNs(api.replica)));
  api.write(call, RequestField.V2, body, (response) => {
    isApplied = true;
    // Concatenating protobuf messages merges them: the applied result, and the Raft index and term.
    call.reply(concatBytes([response, v2Response(api, {})]));
  });
}

/** An abandoned write is still applied. If its memory were free at once, such writes would pile up. */
function afterBacklog(api: ApiContext, done: () => void): void {
  api.replica.linearizableRead(api.requestTimeoutMs, (error) => {
    if (error === 'timeout') afterBacklog(api, done);
    else done();
  });
}

/**
 * An event has the new and the previous value as JSON. Returns 0 if it is small, and for a refresh, which
 * must not fail.
 */
function largeEventBytes(api: ApiContext, { path, val, refresh }: V2Request): number {
  if (refresh === true) return 0;
  const store = v2StoreOf(api.replica.machine);
  const node = store.nodeAt(path);
  const previous = node instanceof V2StoreError ? '' : node.value;
  if (val.length + previous.length <= SMALL_EVENT_LENGTH) return 0;
  return quotedLengthMax(val) + quotedLengthMax(previous);
}

/** Rebases the expiration time from the caller's clock to this member's clock. */
function rebaseExpiration(request: V2Request, time: bigint): V2Request {
  const { expiration, time: callerTime } = request;
  const isCounted = expiration !== 0n && callerTime !== 0n;
  // Wraps around as an int64, so that an excessive TTL behaves as in etcd.
  const moved = isCounted ? BigInt.asIntN(64, expiration + time - callerTime) : expiration;
  return { ...request, ID: 0n, time, expiration: moved };
}

const WAITS_MAX = 131_072;
const CONFIRM_TIMEOUT_MS = 5_000;

/**
 * A v2 watch (`wait=true`): sends the current index immediately, and then one event, or all events
 * if `stream` is set.
 *
 * Nothing is queued for a slow client. Missed events are read from the window, and the stream ends
 * if they are no longer there.
 */
export class V2WaitCall extends ServerStreamingCall<V2Request> {
  protected readonly codec = V2Request;
  #request: V2Request | null = null;
  /** The query for the next event, or null before the watch has started. */
  #query: WaitQuery | null = null;
  #isFull = false;
  #cancel: (() => void) | null = null;

  protected start(request: V2Request): void {
    this.#request = request;
    this.#begin(request);
  }

  drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#next();
  }

  protected release(): void {
    this.#cancel?.();
  }

  #begin(request: V2Request): void {
    const v2 = v2StoreOf(this.api.replica.machine);
    if (v2.waits.size >= WAITS_MAX) return this.fail('too-many-requests');
    const error = validateV2Request(request);
    const query = v2.queryOf(request);
    const first = error ?? v2.window.find(query);
    if (first instanceof V2StoreError) return this.#endWithError(first);
    if (this.#isStranded(query)) return this.#confirmStranded(request, query);
    this.#query = { ...query, isResumed: true };
    this.#send(v2Response(this.api, { etcdIndex: v2.index }));
    if (first !== null) this.#sendEvent(first);
    this.#next();
  }

  #isStranded({ since }: WaitQuery): boolean {
    const { machine, clock } = this.api.replica;
    return followsUnknownGap(since, v2StoreOf(machine).index, clock.wallMs());
  }

  /** Makes the client read again, unless this member was only behind (ADR 26). */
  #confirmStranded(request: V2Request, query: WaitQuery): void {
    const { replica } = this.api;
    replica.linearizableRead(CONFIRM_TIMEOUT_MS, (code) => {
      if (this.isEnded) return;
      if (code !== null) return this.fail(code);
      if (!this.#isStranded(query)) return this.#begin(request);
      const cause = `index ${query.since} is from a timeline that was replaced with older data`;
      this.#endWithError(new V2StoreError(V2StoreErrorCode.INDEX_CLEARED, cause));
    });
  }

  /** Sends the events that are in the window, and then waits for the next one. */
  #next(): void {
    const v2 = v2StoreOf(this.api.replica.machine);
    while (!this.isEnded && !this.#isFull) {
      const query = this.#query as WaitQuery;
      const event = v2.window.find(query);
      if (event instanceof V2StoreError) {
        return this.#endWithError(new V2StoreError(V2StoreErrorCode.WATCHER_CLEARED, event.cause));
      }
      if (event === null) {
        this.#cancel = v2.waits.park(query, (parkedEvent) => {
          if (parkedEvent !== null) this.#sendEvent(parkedEvent);
          this.#next();
        });
        return;
      }
      this.#sendEvent(event);
    }
  }

  #sendEvent(event: V2Event): void {
    const { index, json } = event;
    // A caller that has lost its permission must not see later events.
    const { access } = this.api;
    const denial = access.isEnforced ? access.checkMethod('admin', this.call.headers) : null;
    if (denial !== null) return this.fail(denial);
    this.#query = { ...(this.#query as WaitQuery), since: index + 1 };
    this.#send(v2Response(this.api, { etcdIndex: index, event: json }));
    if (this.#request?.stream !== true) this.end(Status.OK, '');
  }

  #send(response: Uint8Array): void {
    if (!this.call.send(response)) this.#isFull = true;
  }

  #endWithError(error: V2StoreError): void {
    this.#send(v2Failure(this.api, error));
    this.end(Status.OK, '');
  }
}

/**
 * etcd's `/v2/stats/self`, `/v2/stats/leader` and `/v2/stats/store`, with the fields that apply to
 * Conclave.
 */
export function v2Stats(api: ApiContext, call: UnaryCall, body: Uint8Array, times: V2Times): void {
  const { name } = V2StatsRequest.decode(body);
  const json =
    name === 'store' ? store(api, times) : name === 'leader' ? leader(api) : self(api, times);
  call.reply(V2StatsResponse.encode({ json }));
}

function self({ replica }: ApiContext, times: V2Times): string {
  const { machine, memberId, leaderId } = replica;
  const name = machine.members.find(({ id }) => id === memberId)?.name ?? '';
  const { startedMs, leaderSinceMs } = times;
  const uptime = uptimeText(replica.clock.wallMs() - leaderSinceMs);
  return (
    `{"name":${quoteText(name)},"id":"${hexId(memberId)}",` +
    `"state":"${replica.isLeader ? 'StateLeader' : 'StateFollower'}",` +
    `"startTime":"${wallText(startedMs)}","leaderInfo":{"leader":"${hexId(leaderId)}",` +
    `"uptime":"${uptime}","startTime":"${wallText(leaderSinceMs)}"}}`
  );
}

/** Returns an empty string if this member is not the leader. */
function leader({ replica }: ApiContext): string {
  if (!replica.isLeader) return '';
  const { machine, memberId } = replica;
  const others = machine.members.filter(({ id }) => id !== memberId);
  const followers = others.map(({ id }) => `"${hexId(id)}":{}`).join(',');
  return `{"leader":"${hexId(memberId)}","followers":{${followers}}}`;
}

function store({ replica }: ApiContext, times: V2Times): string {
  const { counts, waits } = v2StoreOf(replica.machine);
  const { gets } = times;
  return JSON.stringify({
    getsSuccess: gets.success,
    getsFail: gets.fail,
    setsSuccess: counts.setsSuccess,
    setsFail: counts.setsFail,
    deleteSuccess: counts.deleteSuccess,
    deleteFail: counts.deleteFail,
    updateSuccess: counts.updateSuccess,
    updateFail: counts.updateFail,
    createSuccess: counts.createSuccess,
    createFail: counts.createFail,
    compareAndSwapSuccess: counts.compareAndSwapSuccess,
    compareAndSwapFail: counts.compareAndSwapFail,
    compareAndDeleteSuccess: counts.compareAndDeleteSuccess,
    compareAndDeleteFail: counts.compareAndDeleteFail,
    expireCount: counts.expireCount,
    watchers: waits.size,
  });
}

/** Formats a duration as Go does, for example `1h2m3.5s`. */
function uptimeText(ms: number): string {
  const hours = Math.floor(ms / 3_600_000);
  const minutes = Math.floor(ms / 60_000) % 60;
  const seconds = `${(ms % 60_000) / 1_000}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}

function wallText(ms: number): string {
  return timeText(BigInt(Math.floor(ms)) * NS_PER_MS);
}
