/** The read and maintenance requests of the Kubernetes workload. */
import { RANGE, STATUS, bytesField, decodeMessage, numberField } from '../workload.cjs';
import type { Channel, Message } from './channel.js';
import { type Resource, WRITE_ID_BYTES, indexOfKey } from './resources.js';
import { CAPTURE_BYTES_MAX, NESTED, Skimmer } from './skimmer.js';

/** One version of an object, as a response or an event reports it. */
export interface ObjectVersion {
  index: number;
  revision: number;
  writeId: number;
}

export interface PageRequest {
  readonly from: Buffer;
  readonly limit: number;
  /** 0 reads at the current revision. */
  readonly revision: number;
  /** Borrows each object of the page. */
  readonly visit?: (object: ObjectVersion) => void;
}

export interface Page {
  objects: number;
  revision: number;
  /** The first key of the next page, or null after the last page. */
  next: Buffer | null;
}

const RangePath = {
  HEADER: 1,
  REVISION: 1_03,
  KV: 2,
  KEY: 2_01,
  MOD_REVISION: 2_03,
  VALUE: 2_05,
  MORE: 3,
} as const;
const RANGE_SELECTION = new Map<number, number>([
  [RangePath.HEADER, NESTED],
  [RangePath.KV, NESTED],
  [RangePath.KEY, CAPTURE_BYTES_MAX],
  [RangePath.VALUE, WRITE_ID_BYTES],
]);
const LIST_PAGE_OBJECTS = 10_000;

export const integer = (message: Message, field: number): bigint =>
  (message.get(field) ?? 0n) as bigint;
const nested = (message: Message, field: number): Message =>
  decodeMessage(message.get(field) as Buffer);
const rangeOf = (from: Buffer, { rangeEnd }: Resource): Buffer =>
  Buffer.concat([bytesField(1, from), bytesField(2, rangeEnd)]);

export async function readPage(
  channel: Channel,
  resource: Resource,
  { from, limit, revision, visit }: PageRequest,
): Promise<Page> {
  const page: Page = { objects: 0, revision, next: null };
  const object = { index: 0, revision: 0, writeId: 0 };
  let hasMore = false;
  const skimmer = new Skimmer(RANGE_SELECTION, {
    number(path, value) {
      if (path === RangePath.MOD_REVISION) object.revision = value;
      else if (path === RangePath.REVISION) page.revision ||= value;
      else if (path === RangePath.MORE) hasMore = value === 1;
    },
    bytes(path, bytes, length) {
      if (path === RangePath.KEY) object.index = indexOfKey(bytes, length);
      else object.writeId = bytes.readUIntBE(0, WRITE_ID_BYTES);
    },
    end(path) {
      if (path !== RangePath.KV) return;
      page.objects++;
      visit?.(object);
    },
  });
  const fields = [rangeOf(from, resource), numberField(3, limit), numberField(4, revision)];
  await channel.stream(RANGE, Buffer.concat(fields), skimmer);
  if (hasMore) page.next = Buffer.from(`${resource.key(object.index)}\0`);
  return page;
}

/** Pages through a resource at one revision, as kube-apiserver does at startup. Returns the count. */
export async function list(
  channel: Channel,
  resource: Resource,
  visit: (object: ObjectVersion) => void = () => undefined,
): Promise<number> {
  let objects = 0;
  let page: Page = { objects, revision: 0, next: resource.prefix };
  while (page.next !== null) {
    const request = { from: page.next, limit: LIST_PAGE_OBJECTS, revision: page.revision, visit };
    page = await readPage(channel, resource, request);
    objects += page.objects;
  }
  return objects;
}

export async function count(channel: Channel, resource: Resource): Promise<number> {
  const range = rangeOf(resource.prefix, resource);
  return Number(integer(await channel.request(RANGE, range, numberField(9, 1)), 4));
}

/** Reads one key and returns the revision: the cluster's, or the member's if `isSerializable`. */
export async function currentRevision(channel: Channel, isSerializable = false): Promise<number> {
  const key = bytesField(1, Buffer.from('/registry/health'));
  const response = await channel.request(RANGE, key, numberField(7, Number(isSerializable)));
  return Number(integer(nested(response, 1), 3));
}

export async function compact(channel: Channel, revision: number): Promise<void> {
  await channel.request('/etcdserverpb.KV/Compact', numberField(1, revision));
}

export async function hashKv(channel: Channel, revision: number) {
  const response = await channel.request(
    '/etcdserverpb.Maintenance/HashKV',
    numberField(1, revision),
  );
  return { hash: integer(response, 2), compactRevision: integer(response, 3) };
}

/** Receives a backup, discards it and returns its size on the wire. */
export async function backup(channel: Channel): Promise<number> {
  let bytes = 0;
  await channel.stream('/etcdserverpb.Maintenance/Snapshot', Buffer.alloc(0), {
    take: (_, lo, hi) => void (bytes += hi - lo),
  });
  return bytes;
}

export async function status(channel: Channel) {
  const response = await channel.request(STATUS);
  return {
    id: integer(nested(response, 1), 2),
    leader: integer(response, 4),
    term: Number(integer(response, 6)),
    isLearner: integer(response, 10) === 1n,
  };
}

/** Returns the ID of the new member. */
export async function addLearner(channel: Channel, peerUrl: string): Promise<bigint> {
  const fields = [bytesField(1, Buffer.from(peerUrl)), numberField(2, 1)];
  return integer(nested(await channel.request('/etcdserverpb.Cluster/MemberAdd', ...fields), 2), 1);
}

/** Sends a request whose only field is a member ID. */
export async function changeMember(
  channel: Channel,
  method: 'Cluster/MemberRemove' | 'Cluster/MemberPromote' | 'Maintenance/MoveLeader',
  id: bigint,
): Promise<void> {
  await channel.request(`/etcdserverpb.${method}`, numberField(1, id));
}
