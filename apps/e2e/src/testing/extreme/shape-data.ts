/** Builds the requests and the data that several shapes use. */
import {
  AuthService,
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  ImportService,
  ImportStep,
  KvService,
  LeaseService,
  Permission,
  PermissionType,
  PutRequest,
  RangeRequest,
  type RequestOp,
  Role,
  TxnRequest,
  User,
  V2Service,
  type V2Request,
  WatchCreateRequest,
  WatchService,
} from '@conclave/wire';
import type { Target } from './shape.js';

export const TTL = 3_600;
export const bytesOf = (text: string): Buffer => Buffer.from(text);
export const keyAt = (i: number): Buffer => bytesOf(`k/${String(i).padStart(7, '0')}`);
export const ALL_KEYS = { key: bytesOf('k/'), rangeEnd: bytesOf('k0') };

export function times<T>(n: number, make: (i: number) => T): T[] {
  return Array.from({ length: n }, (_, i) => make(i));
}

export const put = (fields: Partial<PutRequest>): RequestOp => ({
  request: { $case: 'requestPut', requestPut: PutRequest.create(fields) },
});
export const range = (fields: Partial<RangeRequest>): RequestOp => ({
  request: { $case: 'requestRange', requestRange: RangeRequest.create(fields) },
});
export const remove = (fields: Partial<DeleteRangeRequest>): RequestOp => ({
  request: { $case: 'requestDeleteRange', requestDeleteRange: DeleteRangeRequest.create(fields) },
});
export const nested = (fields: Partial<TxnRequest>): RequestOp => ({
  request: { $case: 'requestTxn', requestTxn: TxnRequest.create(fields) },
});
export const exists = (fields: Partial<Compare>): Compare =>
  Compare.create({
    result: CompareResult.GREATER,
    target: CompareTarget.VERSION,
    targetUnion: { $case: 'version', version: 0 },
    ...fields,
  });

const KEYS_PER_TXN = 100;

/** Writes `n` keys in small transactions. `fields` overrides the defaults of each put. */
export async function fill(
  t: Target,
  n: number,
  fields: (i: number) => Partial<PutRequest> = () => ({}),
): Promise<void> {
  const order = t.shuffled(n);
  for (let at = 0; at < n; at += KEYS_PER_TXN) {
    const success = order
      .slice(at, at + KEYS_PER_TXN)
      .map((i) => put({ key: keyAt(i), value: t.bytes(8), ...fields(i) }));
    await t.call(KvService.txn, { success });
  }
}

/** Grants the leases 1 to `n`. */
export function grantLeases(t: Target, n: number): Promise<void> {
  return t.each(n, (i) => t.call(LeaseService.leaseGrant, { ID: BigInt(i + 1), TTL }));
}

/** Attaches `n` keys to lease 1. */
export async function fillLease(t: Target, n: number): Promise<void> {
  await grantLeases(t, 1);
  await fill(t, n, () => ({ lease: 1n }));
}

/** Creates watchers on one stream. Returns a function that waits for a total number of events. */
export async function watch(
  t: Target,
  watchers: readonly Partial<WatchCreateRequest>[],
): Promise<(events: number) => Promise<void>> {
  let [created, received, canceled] = [0, 0, 0];
  const stream = t.stream(WatchService.watch, (response) => {
    if (response.created) created++;
    if (response.canceled) canceled++;
    received += response.events.length;
  });
  for (const fields of watchers) {
    const createRequest = WatchCreateRequest.create(fields);
    stream.send({ requestUnion: { $case: 'createRequest', createRequest } });
  }
  await stream.until(() => created === watchers.length);
  return async (events) => {
    await stream.until(() => received >= events || canceled > 0);
    if (canceled > 0) throw new Error(`a watcher was canceled after ${received} events`);
  };
}

export const permission = (fields: Partial<Permission>): Permission =>
  Permission.create({ permType: PermissionType.READWRITE, ...fields });
export const role = (name: string, keyPermission: Permission[] = []): Role =>
  Role.create({ name: bytesOf(name), keyPermission });
export const user = (name: string, roles: string[]): User =>
  User.create({ name: bytesOf(name), roles });

/** Creates users and roles with one import, which must precede all other writes. */
export async function importUsers(t: Target, users: User[], roles: Role[]): Promise<void> {
  const state = { enabled: false, revision: 2, users, roles };
  await t.call(ImportService.step, { id: 'a', step: ImportStep.BEGIN, users: state });
  await t.call(ImportService.step, { id: 'a', step: ImportStep.OPEN });
  await t.call(ImportService.step, { id: 'a', step: ImportStep.END, revision: 1 });
}

/** Enables authentication, and sends all further calls as `name`. */
export async function logIn(t: Target, name: string): Promise<void> {
  const password = 'secret';
  await t.call(AuthService.userAdd, { name: 'root', password });
  await t.call(AuthService.userGrantRole, { user: 'root', role: 'root' });
  await t.call(AuthService.userChangePassword, { name, password });
  await t.call(AuthService.authEnable);
  const { token } = await t.call(AuthService.authenticate, { name, password });
  t.metadata = new Map([['token', token]]);
}

export async function v2(t: Target, method: string, fields: Partial<V2Request>): Promise<void> {
  const { error } = await t.call(V2Service.do, { method, ...fields });
  if (error !== null) throw new Error(`v2 error ${error.code}: ${error.cause.slice(0, 200)}`);
}
