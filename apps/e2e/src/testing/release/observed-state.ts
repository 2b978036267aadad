/**
 * Reads everything that a client can observe of a member's state, in the form of the `expected.json`
 * files in `testdata/release`. The releases computed those hashes, so the row formats must not change.
 */
import { createHash } from 'node:crypto';
import { Status } from '@conclave/base';
import { type AuthorsResponse, InsightService, QuotaService } from '@conclave/wire';
import { JsonStream, sendHttp } from '../clients/json-client.js';
import { until } from '../process.js';
import { RawClient } from '../clients/raw-client.js';
import type { V2Event, V2Node } from '../v2/client.js';

const PAGE_SIZE = 500;
const TIMEOUT_MS = 60_000;
const ALL_KEYS = { key: 'AA==', range_end: 'AA==' };
/** v2 keys that expire or are written after the release stored its data. */
const VOLATILE_V2_KEYS = ['/expiring', '/later'];

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** A key-value pair as the JSON gateway encodes it. */
export interface JsonKeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision: string;
  readonly version?: string;
  readonly lease?: string;
}

export interface JsonResponse {
  readonly header: { readonly revision: string; readonly cluster_id: string };
}

export interface JsonRangeResponse extends JsonResponse {
  readonly kvs?: readonly JsonKeyValue[];
  readonly more?: boolean;
}

/** The optional parts of a state: indexes of v2 events, and keys whose revision metadata is read. */
export interface OptionalParts {
  readonly v2?: readonly number[];
  readonly trail?: readonly string[];
  readonly quotas?: boolean;
  /** The revisions on both sides of a revision gap, which a watch cannot cross. */
  readonly gap?: { readonly before: number; readonly after: number };
}

export type MemberState = Awaited<ReturnType<typeof readState>>;

export const base64 = (text: string): string => Buffer.from(text).toString('base64');

export function sha256(rows: readonly unknown[]): string {
  const hash = createHash('sha256');
  for (const row of rows) hash.update(JSON.stringify(row));
  return hash.digest('hex');
}

/** Sends requests to one member's JSON gateway as one user. */
export class UserSession {
  /** `host:port`. */
  readonly endpoint: string;
  readonly token: string | undefined;

  constructor(endpoint: string, token?: string) {
    this.endpoint = endpoint;
    this.token = token;
  }

  get headers(): Record<string, string> {
    return this.token === undefined ? {} : { authorization: this.token };
  }

  /** Without credentials, the session is anonymous. */
  static async open(endpoint: string, user?: Credentials): Promise<UserSession> {
    const anonymous = new UserSession(endpoint);
    if (user === undefined) return anonymous;
    const { token } = await anonymous.call<{ token: string }>('auth/authenticate', user);
    return new UserSession(endpoint, token);
  }

  /** Throws unless the request succeeds. `path` is relative to `/v3/`. */
  async call<T = JsonResponse>(path: string, request: object = {}): Promise<T> {
    const { status, body } = await this.#post(path, request);
    if (status !== 200) throw new Error(`${path}: ${status} ${body}`);
    return JSON.parse(body) as T;
  }

  /** Returns the gRPC status code of a request. */
  async statusOf(path: string, request: object): Promise<number> {
    const { status, body } = await this.#post(path, request);
    return status === 200 ? Status.OK : (JSON.parse(body) as { code: number }).code;
  }

  /** Reads a v2 key, or sets it if `value` is given. `path` is relative to `/v2/keys`. */
  async v2(path: string, value?: string): Promise<Partial<V2Event> & { status: number }> {
    const { status, headers, body } = await sendHttp(this.endpoint, {
      path: `/v2/keys${path}`,
      method: value === undefined ? 'GET' : 'PUT',
      headers: { ...this.headers, 'content-type': 'application/x-www-form-urlencoded' },
      body: value === undefined ? '' : String(new URLSearchParams({ value })),
    });
    return { ...JSON.parse(body), status, index: Number(headers['x-etcd-index']) };
  }

  #post(path: string, request: object): ReturnType<typeof sendHttp> {
    const body = JSON.stringify(request);
    return sendHttp(this.endpoint, { path: `/v3/${path}`, headers: this.headers, body });
  }
}

export async function currentRevision(session: UserSession): Promise<number> {
  return Number((await session.call('kv/range', { key: ALL_KEYS.key })).header.revision);
}

/** Revision 0 is the latest. A learner serves only serializable reads. */
export async function listKeys(
  session: UserSession,
  revision = 0,
  serializable = false,
): Promise<JsonKeyValue[]> {
  const kvs: JsonKeyValue[] = [];
  for (let { key } = ALL_KEYS; ;) {
    const request = { ...ALL_KEYS, key, limit: PAGE_SIZE, revision, serializable };
    const page = await session.call<JsonRangeResponse>('kv/range', request);
    kvs.push(...(page.kvs ?? []));
    const last = kvs.at(-1);
    if (!page.more || last === undefined) return kvs;
    key = Buffer.concat([Buffer.from(last.key, 'base64'), Buffer.of(0)]).toString('base64');
  }
}

function keyRow(kv: JsonKeyValue): string[] {
  const { key, value = '', create_revision = '0', mod_revision, version = '0', lease = '0' } = kv;
  return [key, value, create_revision, mod_revision, version, lease];
}

export async function hashKeys(session: UserSession, revision: number, serializable = false) {
  const kvs = await listKeys(session, revision, serializable);
  return { keys: kvs.length, sha256OfKeys: sha256(kvs.map(keyRow)) };
}

/** Summarizes the events that a watch delivers for the revisions `from` to `to`, inclusive. */
async function readHistory({ endpoint, headers }: UserSession, from: number, to: number) {
  const body = JSON.stringify({ create_request: { ...ALL_KEYS, start_revision: from } });
  const stream = new JsonStream(endpoint, { path: '/v3/watch', headers, body });
  const events: { type?: string; kv: JsonKeyValue }[] = [];
  const isComplete = (): boolean => {
    for (const line of stream.lines.splice(0)) {
      const { result } = JSON.parse(line);
      if (result === undefined || result.canceled) throw new Error(`watch failed: ${line}`);
      events.push(...(result.events ?? []));
    }
    return Number(events.at(-1)?.kv.mod_revision) >= to;
  };
  await until(`events ${from} to ${to}`, isComplete, TIMEOUT_MS).finally(() => stream.close());
  const rows = events
    .filter(({ kv }) => Number(kv.mod_revision) <= to)
    .map(({ type = 'PUT', kv }) => [type, ...keyRow(kv)]);
  const deletions = rows.filter(([type]) => type === 'DELETE').length;
  return { from, events: rows.length, deletions, sha256: sha256(rows) };
}

async function readLeases(session: UserSession) {
  type TimeToLive = { grantedTTL: string; TTL: string; keys?: string[] };
  const { leases = [] } = await session.call<{ leases?: { ID: string }[] }>('lease/leases');
  const details = leases.map(async ({ ID }) => {
    const lease = await session.call<TimeToLive>('lease/timetolive', { ID, keys: true });
    const { keys = [] } = lease;
    return {
      id: ID,
      granted: Number(lease.grantedTTL),
      hasMostLeft: Number(lease.TTL) > Number(lease.grantedTTL) / 2,
      keys: keys.length,
      sha256OfNames: sha256(keys.sort()),
    };
  });
  return (await Promise.all(details)).sort(byId);
}

async function readMembers(session: UserSession) {
  type Member = { ID: string; name: string; peerURLs: string[]; isLearner?: boolean };
  const { members } = await session.call<{ members: Member[] }>('cluster/member/list');
  return members
    .map(({ ID: id, name, peerURLs, isLearner: learner = false }) => {
      return { id, name, peerURLs, learner };
    })
    .sort(byId);
}

async function readAuth(session: UserSession) {
  type Names = { users?: string[]; roles?: string[] };
  type Role = { perm?: { permType?: string; key?: string; range_end?: string }[] };
  const users: Record<string, string[]> = {};
  for (const name of (await session.call<Names>('auth/user/list')).users ?? []) {
    users[name] = ((await session.call<Names>('auth/user/get', { name })).roles ?? []).sort();
  }
  const roles: Record<string, string[]> = {};
  for (const role of (await session.call<Names>('auth/role/list')).roles ?? []) {
    const { perm = [] } = await session.call<Role>('auth/role/get', { role });
    roles[role] = perm
      .map(({ permType = 'READ', key = '-', range_end = '-' }) => `${permType} ${key} ${range_end}`)
      .sort();
  }
  const { enabled = false } = await session.call<{ enabled?: boolean }>('auth/status');
  return { enabled, users, roles };
}

function v2Row(node: V2Node | undefined): unknown[] | undefined {
  if (node === undefined) return undefined;
  const { key, dir = false, value, expiration, createdIndex, modifiedIndex } = node;
  return [key, dir, value, expiration, createdIndex, modifiedIndex];
}

function flattenV2(node: V2Node | undefined): V2Node[] {
  if (node === undefined || VOLATILE_V2_KEYS.includes(node.key ?? '')) return [];
  return [node, ...(node.nodes ?? []).flatMap(flattenV2)];
}

async function readV2(session: UserSession, eventIndexes: readonly number[]) {
  const root = await session.v2('/?recursive=true&sorted=true&quorum=true');
  // A listing omits hidden keys.
  const hidden = await session.v2('/app/_hidden');
  const nodes = [...(root.node?.nodes ?? []), hidden.node].flatMap(flattenV2);
  const events = await Promise.all(
    eventIndexes.map((index) => session.v2(`/?wait=true&recursive=true&waitIndex=${index}`)),
  );
  return {
    nodes: nodes.length,
    directories: nodes.filter(({ dir }) => dir).length,
    withTtl: nodes.filter(({ expiration }) => expiration).length,
    sha256OfNodes: sha256(nodes.map(v2Row)),
    actions: [...new Set(events.map(({ action = '' }) => action))].sort(),
    sha256OfEvents: sha256(events.map((e) => [e.action, v2Row(e.node), v2Row(e.prevNode)])),
  };
}

async function readRevisionMetadata({ endpoint, token }: UserSession, keys: readonly string[]) {
  const client = new RawClient(endpoint, { deadlineMs: TIMEOUT_MS });
  const metadata = token === undefined ? {} : { token };
  const log: Record<string, string[]> = {};
  try {
    for (const key of keys) {
      const isComplete = async (): Promise<boolean> => {
        const request = { key: Buffer.from(key) };
        const { authors, partial } = await client.call(InsightService.authors, request, metadata);
        log[key] = authors.map(authorLine);
        return !partial;
      };
      await until(`the revision metadata of ${key} from every member`, isComplete, TIMEOUT_MS);
    }
  } finally {
    client.close();
  }
  return log;
}

async function readQuotas({ endpoint, token }: UserSession) {
  const client = new RawClient(endpoint, { deadlineMs: TIMEOUT_MS });
  const { quotas } = await client
    .call(QuotaService.list, {}, token === undefined ? {} : { token })
    .finally(() => client.close());
  return quotas.map(({ limits, usedBytes, usedKeys }) => {
    return { ...limits, prefix: Buffer.from(limits?.prefix ?? []).toString(), usedBytes, usedKeys };
  });
}

function authorLine(author: AuthorsResponse['authors'][number]): string {
  const { revision, timeMs, method, address, gateway, deleted } = author;
  // 8a0dfd4 wrongly stored root as the user of an expired lease. Either result is acceptable.
  const user = method === 'LeaseExpire' ? '' : author.user;
  const change = `${revision} ${new Date(timeMs).toISOString()} ${method || '-'}`;
  return `${change} user=${user} address=${address} gateway=${gateway}${deleted ? ' deleted' : ''}`;
}

/** Reads the keys and their history up to `revision`, and the current value of everything else. */
export async function readState(session: UserSession, revision: number, parts: OptionalParts = {}) {
  type HashKv = JsonResponse & { hash: number; compact_revision?: string };
  const hashKv = await session.call<HashKv>('maintenance/hashkv', { revision });
  const compactRevision = Number(hashKv.compact_revision ?? 0);
  const oldest = Math.max(compactRevision, 1);
  const { gap } = parts;
  const unbroken = gap?.after ?? oldest;
  const past = [];
  for (const earlier of [oldest, Math.floor((unbroken + revision) / 2)]) {
    past.push({ revision: earlier, ...(await hashKeys(session, earlier)) });
  }
  const compacted = { key: ALL_KEYS.key, revision: compactRevision - 1 };
  return {
    revision,
    hashKV: hashKv.hash,
    compactRevision,
    ...(await hashKeys(session, revision)),
    past,
    codeBelowCompaction: compactRevision > 1 ? await session.statusOf('kv/range', compacted) : null,
    history: await readHistory(session, unbroken + 1, revision),
    gap: gap && {
      ...(await hashKeys(session, gap.before)),
      code: await session.statusOf('kv/range', { key: ALL_KEYS.key, revision: gap.before + 1 }),
    },
    leases: await readLeases(session),
    access: await readAuth(session),
    quotas: parts.quotas ? await readQuotas(session) : undefined,
    clusterId: hashKv.header.cluster_id,
    members: await readMembers(session),
    v2: parts.v2 && (await readV2(session, parts.v2)),
    trail: parts.trail && (await readRevisionMetadata(session, parts.trail)),
  };
}

function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : 1;
}
