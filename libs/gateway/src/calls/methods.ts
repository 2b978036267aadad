/**
 * Determines which members may serve a request and whether it may be retried. The method table in
 * `wire` has a rule for each method. For some methods, `classify` finds a less strict rule by
 * inspecting the request.
 */
import {
  EtcdError,
  LeaseGrantRequest,
  METHOD_ROWS,
  type MethodRule,
  MethodRules,
  QuotaError,
  FieldScanner,
} from '@conclave/wire';
import {
  ExtensionMetadata,
  type RequestHeaders,
  Status,
  type StatusCode,
  WRITE_ID_REUSED,
  concatBytes,
} from '@conclave/base';
import { varintField, withVarints } from '../protobuf/scanner.js';

const { READ, READ_KEYS, READ_ANY, READ_SEEN, MANY_SEEN } = MethodRules;

/** A linearizable read that needs no credentials and returns the store's revision. */
export const ANONYMOUS_READ = '/etcdserverpb.Auth/AuthStatus';

/** The methods that the router forwards for clients. */
const ROUTED: ReadonlyMap<string, MethodRule> = new Map(
  METHOD_ROWS.filter((row) => row.permission !== 'internal' && row.rule.target !== 'here').map(
    (row) => [row.path, row.rule],
  ),
);

/** Returns the rule for a full gRPC path, or undefined if the method is not forwarded. */
export function methodRule(method: string): MethodRule | undefined {
  return ROUTED.get(method);
}

/** With the `serializable` metadata, the reads of Auth and Insight need no leader. */
export function ruleForMetadata(
  { method, metadata }: RequestHeaders,
  rule: MethodRule,
): MethodRule {
  if (rule !== READ || metadata.get(ExtensionMetadata.SERIALIZABLE) !== 'true') return rule;
  return /^\/(etcdserverpb\.Auth|conclave\.Insight)\//.test(method) ? READ_ANY : rule;
}

/**
 * Returns the rule for one request. A malformed request keeps the method's rule, and the member
 * rejects it.
 */
export function classify(method: string, rule: MethodRule, request: Uint8Array): MethodRule {
  switch (method) {
    case '/etcdserverpb.KV/Range':
      return isSerializable(request, 0, request.length) ? READ_SEEN : rule;
    case '/etcdserverpb.KV/RangeStream':
      return isSerializable(request, 0, request.length) ? MANY_SEEN : rule;
    case '/etcdserverpb.KV/Txn': {
      const reads = txnReads(request, 0, request.length, 0);
      return reads === 'writes' ? rule : reads === 'serializable' ? READ_SEEN : READ_KEYS;
    }
    case '/conclave.V2/Do':
      return isV2Read(request) ? READ : rule;
    case '/etcdserverpb.Maintenance/Alarm':
      return varintField(request, 0, request.length, 1) === 0 ? READ_ANY : rule;
    case '/etcdserverpb.Cluster/MemberList':
      return varintField(request, 0, request.length, 1) === 0 ? rule : READ;
    default:
      return rule;
  }
}

function isSerializable(bytes: Uint8Array, lo: number, hi: number): boolean {
  return (varintField(bytes, lo, hi, 7) ?? 0) !== 0;
}

/** Matches GET and HEAD by their first letter. Every other v2 method is a write. */
function isV2Read(request: Uint8Array): boolean {
  const scan = new FieldScanner(request);
  let initial = 0;
  while (scan.next()) if (scan.field === 2) initial = request[scan.lo] ?? 0;
  return !scan.bad && (initial === 0x47 || initial === 0x48);
}

type TxnReads = 'writes' | 'reads' | 'serializable';

/** A transaction that is nested deeper is treated as a write, which is always safe. */
const TXN_DEPTH_MAX = 16;

/**
 * Classifies the operations of a TxnRequest. A transaction with only comparisons is a linearizable
 * read.
 */
function txnReads(bytes: Uint8Array, lo: number, hi: number, depth: number): TxnReads {
  if (depth > TXN_DEPTH_MAX) return 'writes';
  const scan = new FieldScanner(bytes, lo, hi);
  let ranges = 0;
  let serializable = true;
  while (scan.next()) {
    if (scan.field !== 2 && scan.field !== 3) continue;
    const op = new FieldScanner(bytes, scan.lo, scan.hi);
    while (op.next()) {
      if (op.field === 1) {
        ranges++;
        serializable = serializable && isSerializable(bytes, op.lo, op.hi);
      } else if (op.field === 4) {
        const inner = txnReads(bytes, op.lo, op.hi, depth + 1);
        if (inner === 'writes') return 'writes';
        ranges++;
        serializable = serializable && inner === 'serializable';
      } else return 'writes';
    }
    if (op.bad) return 'writes';
  }
  if (scan.bad) return 'writes';
  return ranges > 0 && serializable ? 'serializable' : 'reads';
}

/** Errors that come only from the stored result of a write, or that every attempt gets. */
const CONCLUSIVE_ERRORS: ReadonlySet<string> = new Set([
  EtcdError.EMPTY_KEY,
  EtcdError.DUPLICATE_KEY,
  EtcdError.VALUE_PROVIDED,
  EtcdError.LEASE_PROVIDED,
  EtcdError.KEY_NOT_FOUND,
  EtcdError.COMPACTED,
  EtcdError.FUTURE_REVISION,
  EtcdError.LEASE_NOT_FOUND,
  EtcdError.LEASE_EXISTS,
  EtcdError.LEASE_TTL_TOO_LARGE,
  EtcdError.ROOT_USER_MISSING,
  EtcdError.ROOT_ROLE_MISSING,
  EtcdError.USER_EXISTS,
  EtcdError.ROLE_EXISTS,
  EtcdError.ROLE_NOT_FOUND,
  EtcdError.ROLE_NOT_GRANTED,
  EtcdError.PERMISSION_NOT_GRANTED,
  WRITE_ID_REUSED,
]);

/**
 * Reports whether the error of a repeated write would wrongly imply that no earlier attempt was applied.
 * A member checks the caller, its quota and its limits before it looks for a stored result, and those may
 * have changed between the attempts. Any error that is not known to be conclusive is therefore suspect.
 */
export function leavesOutcomeOpen(code: StatusCode, message: string): boolean {
  switch (code) {
    // These statuses do not claim that nothing was applied.
    case Status.OK:
    case Status.UNAVAILABLE:
    case Status.DEADLINE_EXCEEDED:
      return false;
    // The others with this status report an applied write whose response is lost.
    case Status.DATA_LOSS:
      return message === EtcdError.CORRUPT;
    default:
      return !CONCLUSIVE_ERRORS.has(message) && !message.startsWith(QuotaError.FULL);
  }
}

/** Reports whether a LeaseGrantRequest lets the server choose the ID. */
export function wantsLeaseId(request: Uint8Array): boolean {
  return varintField(request, 0, request.length, 2) === 0;
}

/**
 * Sets the ID of a LeaseGrantRequest to a positive int63, so that every retry requests the same
 * lease.
 */
export function withLeaseId(request: Uint8Array, id: bigint): Uint8Array {
  return concatBytes([request, LeaseGrantRequest.encode({ ID: id, TTL: 0 })]);
}

/** Makes a RangeRequest read at `revision`, unless it has a revision already. */
export function atRevision(request: Uint8Array, revision: number): Uint8Array {
  const hasRevision = (varintField(request, 0, request.length, 4) ?? 0) > 0;
  return hasRevision ? request : withVarints(request, { 4: revision });
}

/** Reports whether a RangeRequest may select several keys. */
export function hasRangeEnd(request: Uint8Array): boolean {
  const scan = new FieldScanner(request);
  while (scan.next()) if (scan.field === 2 && scan.hi > scan.lo) return true;
  return false;
}

/** Returns the key of a RangeRequest that has no other fields, and otherwise null. */
export function singleGetKey(request: Uint8Array): Uint8Array | null {
  const scan = new FieldScanner(request);
  const isAlone = scan.next() && scan.field === 1 && scan.hi === request.length;
  return isAlone && scan.hi > scan.lo ? request.subarray(scan.lo, scan.hi) : null;
}
