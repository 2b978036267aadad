/** The requests of the isolation benchmark. */
import { randomBytes } from 'node:crypto';
import type { Sink } from '../client/connection.cjs';
import type { Channel } from '../kubernetes/channel.js';
import { integer } from '../kubernetes/requests.js';
import { RANGE, bytesField, numberField, putMessage, rangeMessage } from '../workload.cjs';

export const DISCARD: Sink = { take: () => undefined };
const INDEX_DIGITS = 7;

export const keyOf = (prefix: string, index: number): Buffer =>
  Buffer.from(prefix + String(index).padStart(INDEX_DIGITS, '0'));

/** `prefix` must end with a slash. */
export const rangeEndOf = (prefix: string): Buffer => Buffer.from(`${prefix.slice(0, -1)}0`);

export const prefixRange = (prefix: string): Buffer =>
  rangeMessage(Buffer.from(prefix), { rangeEnd: rangeEndOf(prefix) });

/** Returns a function that encodes the put of a numbered key. `wrap` may enclose the request. */
export function putEncoder(
  prefix: string,
  valueBytes: number,
  wrap = (put: Buffer): Buffer => put,
): (index: number) => Buffer {
  const template = wrap(putMessage(keyOf(prefix, 0), randomBytes(valueBytes)));
  const offset = template.indexOf(prefix) + prefix.length;
  return (index) => {
    const message = Buffer.from(template);
    message.write(String(index).padStart(INDEX_DIGITS, '0'), offset, 'latin1');
    return message;
  };
}

/** Encloses a put as an operation in the success branch of a transaction. */
export const asTxnOperation = (put: Buffer): Buffer => bytesField(2, bytesField(2, put));

export async function countKeys(channel: Channel, prefix: string): Promise<number> {
  return Number(integer(await channel.request(RANGE, prefixRange(prefix), numberField(9, 1)), 4));
}

/** Returns the ID of the lease. */
export async function grantLease(channel: Channel, ttlSeconds: number): Promise<bigint> {
  const path = '/etcdserverpb.Lease/LeaseGrant';
  return integer(await channel.request(path, numberField(1, ttlSeconds)), 2);
}

/** Returns false if the lease no longer exists. */
export async function renewLease(channel: Channel, id: bigint): Promise<boolean> {
  const path = '/etcdserverpb.Lease/LeaseKeepAlive';
  return integer(await channel.request(path, numberField(1, id)), 3) > 0n;
}

export async function revokeLease(channel: Channel, id: bigint): Promise<void> {
  await channel.request('/etcdserverpb.Lease/LeaseRevoke', numberField(1, id));
}
