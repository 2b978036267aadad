/**
 * Extracts from a request what its line shows. Only the fields that this file names are logged, so a
 * field that is added later cannot disclose a value, a password or a token.
 */
import { posix } from 'node:path';
import {
  type ByteString,
  ChunkedMessage,
  encodeUtf8,
  hexId,
  prefixEnd,
  toByteString,
} from '@conclave/base';
import {
  AuthService,
  ClusterService,
  Compare,
  DecodeError,
  DeleteRangeRequest,
  ElectionService,
  ImportService,
  InsightService,
  KvService,
  LeaseService,
  LeaseTimeToLiveResponse,
  LockService,
  MaintenanceService,
  type MethodDescriptor,
  PutRequest,
  RangeRequest,
  Reader,
  type V2Request,
  V2Response,
  V2Service,
  type WatchCreateRequest,
  WatchService,
} from '@conclave/wire';
import { textField } from './json-fields.js';
import { KeyList, type KeyOperation, NO_END } from './key-list.js';

/** Larger responses are not decoded. */
const RESPONSE_BYTES_MAX = 64 * 1024;
const PREV_KV = ',"prevKv":true';

/** Frequent calls that neither read nor change keys. */
const ROUTINE_METHODS: ReadonlySet<string> = new Set(
  [
    AuthService.authStatus,
    ClusterService.memberList,
    InsightService.events,
    InsightService.moments,
    InsightService.report,
    LeaseService.leaseGrant,
    LeaseService.leaseKeepAlive,
    LeaseService.leaseLeases,
    MaintenanceService.status,
    // The stream itself. Each watch on it has a summary of its own.
    WatchService.watch,
  ].map(({ path }) => path),
);

export class RequestSummary {
  readonly keys: KeyList;
  /** Further JSON fields of the line. */
  fields = '';
  /**
   * - `listed`: the call affects no other keys than those that were added to `keys`.
   * - `none`: it is one of the routine calls, which affect no keys.
   * - `unknown`: any other call. It may affect keys that it does not name.
   */
  scope: 'listed' | 'none' | 'unknown';
  /** The user that an Authenticate request names. */
  loginName: string | null = null;
  readonly #method: string;
  readonly #isFiltered: boolean;

  constructor(method: string, prefixes: readonly ByteString[]) {
    this.keys = new KeyList(prefixes);
    this.scope = ROUTINE_METHODS.has(method) ? 'none' : 'unknown';
    this.#method = method;
    this.#isFiltered = prefixes.length > 0;
  }

  /** Whether the configured prefixes select the call. */
  isLogged(isDenied: boolean): boolean {
    if (!this.#isFiltered || this.scope === 'unknown') return true;
    return this.scope === 'listed' ? !this.keys.isEmpty : isDenied;
  }

  readRequest(message: Uint8Array): void {
    try {
      REQUEST_READERS.get(this.#method)?.(this, message);
    } catch (error) {
      // The handler rejects the request.
      if (!(error instanceof DecodeError)) throw error;
      this.scope = 'unknown';
    }
  }

  readResponse(message: Uint8Array | ChunkedMessage): void {
    if (!this.isLogged(false)) return;
    try {
      RESPONSE_READERS.get(this.#method)?.(this, message);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }

  add(op: KeyOperation, key: Uint8Array, rangeEnd?: Uint8Array, fields = ''): void {
    this.scope = 'listed';
    this.keys.add(op, toByteString(key), rangeEnd?.length ? toByteString(rangeEnd) : '', fields);
  }

  addPrefix(op: KeyOperation, prefix: ByteString): void {
    this.scope = 'listed';
    this.keys.add(op, prefix, prefixEnd(prefix) ?? NO_END);
  }

  addWatch({ key, rangeEnd, prevKv }: WatchCreateRequest): void {
    this.add('watch', key, rangeEnd, prevKv ? PREV_KV : '');
  }
}

type RequestReader = (summary: RequestSummary, message: Uint8Array) => void;

function on<Request>(
  method: MethodDescriptor<Request>,
  read: (summary: RequestSummary, request: Request) => void,
): [string, RequestReader] {
  return [method.path, (summary, message) => read(summary, method.request.decode(message))];
}

function readRange(summary: RequestSummary, request: RangeRequest, branch = ''): void {
  const op = request.keysOnly || request.countOnly ? 'list' : 'get';
  summary.add(op, request.key, request.rangeEnd, branch);
}

function readPut(summary: RequestSummary, { key, prevKv }: PutRequest, branch = ''): void {
  summary.add('put', key, undefined, prevKv ? PREV_KV + branch : branch);
}

function readDelete(summary: RequestSummary, request: DeleteRangeRequest, branch = ''): void {
  summary.add('delete', request.key, request.rangeEnd, request.prevKv ? PREV_KV + branch : branch);
}

/** The tags of the fields of TxnRequest, RequestOp and TxnResponse. */
const TxnTag = { COMPARE: 10, SUCCESS: 18, FAILURE: 26 } as const;
const OpTag = { RANGE: 10, PUT: 18, DELETE: 26, TXN: 34 } as const;
const TxnResponseTag = { HEADER: 10, SUCCEEDED: 16 } as const;

/**
 * Decodes one operation at a time, because a whole transaction can need a hundred times its size.
 * `branch` is the branch of the outermost transaction that contains this one. `Reader` limits the depth.
 */
function readTxn(summary: RequestSummary, reader: Reader, branch: string): void {
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === TxnTag.COMPARE) {
      const { key, rangeEnd } = Compare.decode(reader.view());
      summary.add('compare', key, rangeEnd, branch);
    } else if (tag === TxnTag.SUCCESS || tag === TxnTag.FAILURE) {
      const own = tag === TxnTag.SUCCESS ? ',"branch":"success"' : ',"branch":"failure"';
      const outer = reader.enter();
      readOperation(summary, reader, branch || own);
      reader.leave(outer);
    } else reader.skip(tag & 7);
  }
}

function readOperation(summary: RequestSummary, reader: Reader, branch: string): void {
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === OpTag.RANGE) readRange(summary, RangeRequest.decode(reader.view()), branch);
    else if (tag === OpTag.PUT) readPut(summary, PutRequest.decode(reader.view()), branch);
    else if (tag === OpTag.DELETE) {
      readDelete(summary, DeleteRangeRequest.decode(reader.view()), branch);
    } else if (tag === OpTag.TXN) {
      const outer = reader.enter();
      readTxn(summary, reader, branch);
      reader.leave(outer);
    } else reader.skip(tag & 7);
  }
}

/** A v2 path may be a directory, so the request also covers the keys below it. */
function readV2(summary: RequestSummary, { method, path, wait }: V2Request): void {
  const read = wait ? 'watch' : 'get';
  const op = method === 'DELETE' ? 'delete' : method === 'PUT' || method === 'POST' ? 'put' : read;
  const key = encodeUtf8(posix.join('/', path).replace(/\/$/, ''));
  if (key.length > 0) summary.add(op, key);
  summary.addPrefix(op, `${toByteString(key)}/`);
}

/** A lock or an election is a queue of keys under its name. */
function queue(op: KeyOperation) {
  return (summary: RequestSummary, { name }: { name: Uint8Array }): void =>
    summary.addPrefix(op, `${toByteString(name)}/`);
}

function underPrefix(op: KeyOperation) {
  return (summary: RequestSummary, { prefix }: { prefix: Uint8Array }): void =>
    summary.addPrefix(op, toByteString(prefix));
}

function allKeys(op: KeyOperation): RequestReader {
  return (summary) => summary.addPrefix(op, '');
}

function readAccount(summary: RequestSummary, user: string | null, role: string | null): void {
  if (user !== null) summary.fields += textField('targetUser', user);
  if (role !== null) summary.fields += textField('targetRole', role);
}

const leaseField = (id: bigint): string => `,"lease":"${hexId(BigInt.asUintN(64, id))}"`;
const namedUser = (summary: RequestSummary, { name }: { name: string }): void =>
  readAccount(summary, name, null);
const namedRole = (summary: RequestSummary, { role }: { role: string }): void =>
  readAccount(summary, null, role);

export const REQUEST_READERS: ReadonlyMap<string, RequestReader> = new Map([
  on(KvService.range, readRange),
  on(KvService.rangeStream, readRange),
  on(KvService.put, readPut),
  on(KvService.deleteRange, readDelete),
  [
    KvService.txn.path,
    (summary, message) => {
      summary.scope = 'listed';
      readTxn(summary, new Reader(message, 0, message.length), '');
    },
  ],
  on(LeaseService.leaseRevoke, (summary, { ID }) => (summary.fields = leaseField(ID))),
  on(LeaseService.leaseTimeToLive, (summary, { ID, keys }) => {
    summary.fields = leaseField(ID);
    summary.scope = keys ? 'unknown' : 'none';
  }),
  on(LockService.lock, queue('put')),
  on(LockService.unlock, (summary, { key }) => summary.add('delete', key)),
  on(ElectionService.campaign, queue('put')),
  on(ElectionService.leader, queue('get')),
  on(ElectionService.observe, queue('watch')),
  on(ElectionService.proclaim, (summary, { leader }) => leader && summary.add('put', leader.key)),
  on(ElectionService.resign, (summary, { leader }) => leader && summary.add('delete', leader.key)),
  on(V2Service.do, readV2),
  on(V2Service.wait, (summary, request) => readV2(summary, { ...request, wait: true })),
  on(InsightService.tree, underPrefix('list')),
  on(InsightService.changes, underPrefix('list')),
  on(InsightService.authors, (summary, { key }) => summary.add('list', key)),
  on(InsightService.readArchive, underPrefix('get')),
  [InsightService.readBackup.path, allKeys('get')],
  [MaintenanceService.snapshot.path, allKeys('get')],
  [ImportService.step.path, allKeys('put')],
  on(AuthService.authenticate, (summary, request) => {
    summary.loginName = request.name;
    namedUser(summary, request);
  }),
  on(AuthService.userAdd, namedUser),
  on(AuthService.userGet, namedUser),
  on(AuthService.userDelete, namedUser),
  on(AuthService.userChangePassword, namedUser),
  on(AuthService.userGrantRole, (summary, { user, role }) => readAccount(summary, user, role)),
  on(AuthService.userRevokeRole, (summary, { name, role }) => readAccount(summary, name, role)),
  on(AuthService.roleAdd, (summary, { name }) => readAccount(summary, null, name)),
  on(AuthService.roleGrantPermission, (summary, { name }) => readAccount(summary, null, name)),
  on(AuthService.roleGet, namedRole),
  on(AuthService.roleDelete, namedRole),
  on(AuthService.roleRevokePermission, namedRole),
]);

/** Returns the part of a message that can be read without consuming it. */
export function firstBytes(message: Uint8Array | ChunkedMessage): Uint8Array {
  return message instanceof ChunkedMessage ? message.firstChunk : message;
}

/** Returns null unless the message is small and in one piece. */
export function smallMessage(message: Uint8Array | ChunkedMessage): Uint8Array | null {
  const bytes = firstBytes(message);
  return bytes.length === message.length && bytes.length <= RESPONSE_BYTES_MAX ? bytes : null;
}

type ResponseReader = (summary: RequestSummary, message: Uint8Array | ChunkedMessage) => void;

const RESPONSE_READERS: ReadonlyMap<string, ResponseReader> = new Map<string, ResponseReader>([
  [
    KvService.txn.path,
    (summary, message) => {
      // Members encode fields in order, and omit `succeeded` if it is false.
      const bytes = firstBytes(message);
      const reader = new Reader(bytes, 0, bytes.length);
      if (bytes[0] === TxnResponseTag.HEADER) reader.skip(reader.tag() & 7);
      if (reader.pos === bytes.length && bytes.length < message.length) return;
      summary.fields = `,"succeeded":${bytes[reader.pos] === TxnResponseTag.SUCCEEDED}`;
    },
  ],
  [
    LeaseService.leaseTimeToLive.path,
    (summary, message) => {
      const bytes = smallMessage(message);
      if (bytes === null) return;
      summary.scope = 'listed';
      for (const key of LeaseTimeToLiveResponse.decode(bytes).keys) summary.add('list', key);
    },
  ],
  [
    V2Service.do.path,
    (summary, message) => {
      const bytes = smallMessage(message);
      const error = bytes && V2Response.decode(bytes).error;
      if (error) summary.fields = `,"v2Error":${error.code}`;
    },
  ],
]);
