/**
 * What may be done with each request: who may answer it, and whether it may be sent again. The table of
 * `wire` says it for each method; of some methods a request may allow more, and `classify` looks into it.
 */
import { METHOD_ROWS, type MethodRule, MethodRules } from '@conclave/wire';
import { Scanner, withFields } from '../protobuf/scanner.js';

const { READ, READ_KEYS, READ_ANY, READ_SEEN, MANY_SEEN } = MethodRules;

/** A linearizable read that everybody may do, whose answer tells the revision of the store. */
export const OPEN_READ = '/etcdserverpb.Auth/AuthStatus';

/** What a client may ask of the members behind a router. */
const ROUTED: ReadonlyMap<string, MethodRule> = new Map(
  METHOD_ROWS.filter((row) => row.right !== 'inside' && row.rule.target !== 'here').map((row) => [
    row.path,
    row.rule,
  ]),
);

/** The rule of a full gRPC path; undefined for a method that is not sent on. */
export function methodRule(method: string): MethodRule | undefined {
  return ROUTED.get(method);
}

/**
 * The rule for this very request. A message that cannot be read keeps the method's rule: the member
 * will refuse it.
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
      return lastVarint(request, 1) === 0 ? READ_ANY : rule;
    case '/etcdserverpb.Cluster/MemberList':
      return lastVarint(request, 1) === 0 ? rule : READ;
    default:
      return rule;
  }
}

function isSerializable(bytes: Uint8Array, lo: number, hi: number): boolean {
  const scan = new Scanner(bytes, lo, hi);
  let serializable = false;
  while (scan.next()) if (scan.field === 7) serializable = scan.value !== 0;
  return serializable && !scan.bad;
}

/** The last value of a varint field; 0 when it is missing, -1 when the bytes are malformed. */
function lastVarint(bytes: Uint8Array, field: number): number {
  const scan = new Scanner(bytes);
  let value = 0;
  while (scan.next()) if (scan.field === field) value = scan.value;
  return scan.bad ? -1 : value;
}

/** GET and HEAD; whatever else is asked of v2 keys changes them. */
function isV2Read(request: Uint8Array): boolean {
  const scan = new Scanner(request);
  let initial = 0;
  while (scan.next()) if (scan.field === 2) initial = request[scan.lo] ?? 0;
  return !scan.bad && (initial === 0x47 || initial === 0x48);
}

type TxnReads = 'writes' | 'reads' | 'serializable';

/** Nested deeper than this a transaction is handled as a write, which is always safe. */
const TXN_DEPTH_MAX = 16;

/** What the operations of a TxnRequest do; one without operations only compares: `reads`. */
function txnReads(bytes: Uint8Array, lo: number, hi: number, depth: number): TxnReads {
  if (depth > TXN_DEPTH_MAX) return 'writes';
  const scan = new Scanner(bytes, lo, hi);
  let ranges = 0;
  let serializable = true;
  while (scan.next()) {
    if (scan.field !== 2 && scan.field !== 3) continue;
    const op = new Scanner(bytes, scan.lo, scan.hi);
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

/** True for a LeaseGrantRequest that leaves the choice of the id to the server. */
export function wantsLeaseId(request: Uint8Array): boolean {
  return lastVarint(request, 2) === 0;
}

/** The LeaseGrantRequest with its id (a positive int63) fixed: sent again it is the same request. */
export function withLeaseId(request: Uint8Array, id: bigint): Uint8Array {
  const extra: number[] = [2 * 8];
  let rest = id;
  for (; rest > 127n; rest >>= 7n) extra.push(Number(rest & 127n) | 128);
  extra.push(Number(rest));
  return withFields(request, 0, request.length, extra);
}

/** The key of a RangeRequest that says nothing else; null: it does. */
export function keyOfGet(request: Uint8Array): Uint8Array | null {
  const scan = new Scanner(request);
  const isAlone = scan.next() && scan.field === 1 && scan.hi === request.length;
  return isAlone && scan.hi > scan.lo ? request.subarray(scan.lo, scan.hi) : null;
}
