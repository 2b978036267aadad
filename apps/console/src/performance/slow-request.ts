/** Describes a slow request: its operation, client, outcome and cause. */
import {
  STATUS_NAMES,
  Status,
  prefixEnd,
  escapeBytes,
  escapeText,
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
  switch (cause) {
    case 'propose':
      return 'Proposal';
    case 'log write':
      return `WAL write on ${member}`;
    case 'replicate':
      return 'Replication';
    case 'apply':
      return 'Apply';
    case 'read index':
      return 'Read index';
    case 'apply wait':
      return `Apply wait on ${member}`;
    case 'engine read':
      return 'Storage read';
    case 'ask leader':
      return 'Request to the leader';
    case 'stalled':
      return `Event-loop stall on ${member}`;
    case 'work':
      return 'Processing';
  }
}
