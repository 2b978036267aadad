/** Describes a slow request: its operation, client, outcome and cause. */
import {
  STATUS_NAMES,
  Status,
  escapeBytes,
  escapeText,
  prefixEnd,
  toByteString,
} from '@conclave/base';
import {
  type LatencyCause,
  type SlowCallExplanation,
  explainSlowCall,
} from '@conclave/diagnostics';
import { AuthService, KvService, type SlowCall } from '@conclave/wire';

export interface SlowRequest {
  readonly id: string;
  /** The name of the member that served the request. */
  readonly member: string;
  readonly call: SlowCall;
  /** Such as `Put` or `Read`. */
  readonly operation: string;
  /** Empty if the request has no keys. */
  readonly keys: string;
  readonly client: string;
  /** Empty if the request succeeded. */
  readonly failure: string;
  readonly why: SlowCallExplanation;
}

/** The client address of a member's own health checks. */
const INTERNAL_ADDRESS = 'edge';

const LOGIN = AuthService.authenticate.path;
/** Display names for common methods. Other names are derived from the method. */
const NAMES: ReadonlyMap<string, string> = new Map([
  [KvService.range.path, 'Read'],
  [KvService.deleteRange.path, 'Delete'],
  [KvService.txn.path, 'Transaction'],
  [LOGIN, 'Login'],
]);

export function describeSlowCall(call: SlowCall, member: string): SlowRequest {
  const { method, timeMs, tookUs, key, rangeEnd } = call;
  return {
    id: `${member}-${timeMs}-${tookUs}`,
    member,
    call,
    operation:
      method === LOGIN && call.user !== ''
        ? `Login as ${escapeText(call.user)}`
        : operationName(method),
    keys: rangeText(key, rangeEnd),
    client: clientText(call),
    failure: failureText(call.code),
    why: explainSlowCall(call, member),
  };
}

/** Converts `/etcdserverpb.Lease/LeaseGrant` to `Lease grant`. */
function operationName(method: string): string {
  const known = NAMES.get(method);
  if (known !== undefined) return known;
  const name = method.slice(method.lastIndexOf('/') + 1);
  const words = name.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase();
  return words.charAt(0).toUpperCase() + words.slice(1);
}

/** Formats a prefix as `app/*`. */
export function rangeText(key: Uint8Array, end: Uint8Array): string {
  const first = escapeBytes(key);
  if (end.length === 0) return first;
  const isOpen = end.length === 1 && end[0] === 0;
  if (isOpen)
    return key.length <= 1 && (key[0] ?? 0) === 0 ? 'all keys' : `${first} and all later keys`;
  const isPrefix = prefixEnd(toByteString(key)) === toByteString(end);
  return isPrefix ? `${first}*` : `${first} to ${escapeBytes(end)}`;
}

/** `ann at 10.0.0.7 via gateway g1` */
function clientText({ user, address }: SlowCall): string {
  const [client = '', gateway] = address.split(/(?:^| )gateway /, 2);
  const host = client === INTERNAL_ADDRESS ? '' : client.replace(/:\d+$/, '');
  const parts = [
    escapeText(user),
    host === '' ? '' : `${user === '' ? '' : 'at '}${escapeText(host)}`,
    gateway === undefined ? '' : `via gateway ${escapeText(gateway.split(' ')[0] ?? '')}`,
  ];
  return parts.filter((part) => part !== '').join(' ');
}

function failureText(code: number): string {
  if (code === Status.OK) return '';
  if (code === Status.CANCELLED) return 'The client canceled it';
  if (code === Status.DEADLINE_EXCEEDED) return 'Its deadline was exceeded';
  return `It failed with ${STATUS_NAMES[code] ?? `code ${code}`}`;
}

/** Returns the label of a phase. */
export function causeText(cause: LatencyCause, member: string): string {
  const texts: Record<LatencyCause, string> = {
    propose: 'Proposal',
    'log write': `WAL write on ${member}`,
    replicate: 'Replication',
    apply: 'Apply',
    'read index': 'Read index',
    'apply wait': `Apply wait on ${member}`,
    'engine read': 'Storage read',
    'ask leader': 'Request to the leader',
    stalled: `Event-loop stall on ${member}`,
    work: 'Processing',
  };
  return texts[cause];
}

// Groups requests that were slow on the same member, for the same cause and at the same time. One
// stall usually delays many requests.

/** A request joins an episode if it starts within this time of the episode's end. */
const GAP_MS_MAX = 5_000;

export interface SlowEpisode {
  readonly slowest: SlowRequest;
  /** Sorted by descending latency. */
  readonly others: readonly SlowRequest[];
}

/** Returns the episodes by descending latency. */
export function groupEpisodes(calls: readonly SlowRequest[]): readonly SlowEpisode[] {
  const open = new Map<string, { endMs: number; readonly calls: SlowRequest[] }>();
  const all: SlowRequest[][] = [];
  for (const one of calls.toSorted((a, b) => a.call.timeMs - b.call.timeMs)) {
    const name = `${one.why.cause} ${one.member}`;
    const last = open.get(name);
    const endMs = one.call.timeMs + one.call.tookUs / 1_000;
    if (last !== undefined && one.call.timeMs <= last.endMs + GAP_MS_MAX) {
      last.calls.push(one);
      last.endMs = Math.max(last.endMs, endMs);
    } else {
      const begun = { endMs, calls: [one] };
      open.set(name, begun);
      all.push(begun.calls);
    }
  }
  const episodes = all.map((group): SlowEpisode => {
    const [slowest, ...others] = group.toSorted((a, b) => b.call.tookUs - a.call.tookUs);
    return { slowest: slowest as SlowRequest, others };
  });
  return episodes.toSorted((a, b) => b.slowest.call.tookUs - a.slowest.call.tookUs);
}

/** Returns the requests whose operation, keys, client or method contain every word. */
export function filterRequests(
  calls: readonly SlowRequest[],
  words: string,
): readonly SlowRequest[] {
  const wanted = words
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '');
  if (wanted.length === 0) return calls;
  return calls.filter((one) => {
    const text = `${one.operation} ${one.keys} ${one.client} ${one.call.method}`.toLowerCase();
    return wanted.every((word) => text.includes(word));
  });
}
