/** The lock behind `lock` and `elect`, which is that of the client library. */
import { once } from 'node:events';
import { decodeStrictUtf8, encodeUtf8, concatBytes } from '@conclave/base';
import { stopSignals } from '@conclave/process';
import type { Lock, LockOptions } from '@conclave/sdk';
import { KvService, RangeResponse } from '@conclave/wire';
import type { EtcdctlContext } from '../../shared/subcommand/etcdctl-command.js';

/** The TTL that etcd's client uses if none is given. */
export const DEFAULT_TTL_SECONDS = 60;

export interface HeldLock {
  readonly lock: Lock;
  /** The holder's key as it is stored. */
  readonly key: Uint8Array;
  /** Aborts on a signal that would otherwise end this process. */
  readonly interrupt: AbortSignal;
}

/** Waits for the lock, runs `work`, and then revokes the lease, which releases the lock. */
export async function withLock(
  { endpoints }: EtcdctlContext,
  name: Uint8Array,
  options: Pick<LockOptions, 'ttl' | 'value'>,
  work: (held: HeldLock) => Promise<void>,
): Promise<void> {
  const client = await endpoints.client();
  const control = new AbortController();
  const abort = (): void => control.abort(new Error('context canceled'));
  for (const signal of stopSignals()) process.on(signal, abort);
  try {
    const text = decodeStrictUtf8(name);
    // Only a namespace can have a binary name.
    const space = text === null ? client.namespace(name) : client;
    const lock = await space.acquire(text ?? '', { ...options, signal: control.signal });
    const id = lock.key.slice(lock.key.lastIndexOf('/') + 1);
    const key = concatBytes([name, encodeUtf8(`/${id}`)]);
    try {
      await work({ lock, key, interrupt: control.signal });
    } finally {
      // If the cluster is unreachable, the lease expires, and the outcome of the work is what counts.
      await client.leases.revoke(BigInt(`0x${id}`)).catch(() => undefined);
    }
  } finally {
    for (const signal of stopSignals()) process.off(signal, abort);
  }
}

/** Prints the holder's key, and resolves when interrupted. Rejects if the lock is lost first. */
export async function showAndHold(
  { endpoints, printer }: EtcdctlContext,
  { lock, key, interrupt }: HeldLock,
  lostMessage: string,
): Promise<void> {
  const response = await endpoints.request(KvService.range, { key });
  if (response.kvs[0]?.createRevision !== lock.token) throw new Error('lock lost on init');
  printer.show(RangeResponse, response);
  const ends = [interrupt, lock.signal];
  if (!ends.some(({ aborted }) => aborted))
    await Promise.race(ends.map((end) => once(end, 'abort')));
  if (!interrupt.aborted) throw new Error(lostMessage);
}
