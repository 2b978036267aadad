/** Lists keys with a TTL by prefix, such as registered services. */
import { encodeUtf8, escapeBytes, toByteString } from '@conclave/base';
import type { Client } from '@conclave/sdk';
import {
  InsightService,
  type KeyValue,
  KvService,
  type LeaseRow,
  type LockQueue,
  isWaiter,
} from '@conclave/wire';
import type { VNode } from 'preact';
import { Card } from '../components/layout.js';
import { countdownText } from '../format/units.js';
import { useQuery } from '../query.js';
import { keyHref } from '../route.js';

const KEYS_MAX = 100;
const VALUE_BYTES_SHOWN = 200;

type ExpiringKey = Pick<KeyValue, 'key' | 'modRevision'> &
  Pick<LeaseRow, 'ttl' | 'grantedTtl'> & { readonly name: string };

export interface ExpiringKeyList {
  readonly keys: readonly ExpiringKey[];
  readonly isPartial: boolean;
}

const prefixOf = (name: string): string => name.slice(0, name.lastIndexOf('/') + 1);

/** Omits the keys in the queues of `locks`. */
export async function listExpiringKeys(
  client: Client,
  find: string,
  locks: readonly LockQueue[],
): Promise<ExpiringKeyList> {
  const { leases, more } = await client.request(InsightService.leases, { find: encodeUtf8(find) });
  const queues = new Set(locks.map(({ name }) => `${toByteString(name)}/`));
  const isQueued = (key: Uint8Array, lease: bigint): boolean => {
    const prefix = prefixOf(toByteString(key));
    return queues.has(prefix) && isWaiter(prefix, { key, lease, version: 1 });
  };
  const all = leases
    .flatMap(({ keys, lease, ttl, grantedTtl }) =>
      keys
        .filter((key) => !isQueued(key, lease))
        .map((key) => ({ key, name: escapeBytes(key), ttl, grantedTtl })),
    )
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const reads = all.slice(0, KEYS_MAX).map(async (one) => {
    const { kvs } = await client.request(KvService.range, { key: one.key, keysOnly: true });
    return kvs.map(({ modRevision }) => ({ ...one, modRevision }));
  });
  const isSampled = find === '' && leases.some(({ keys, keyCount }) => keyCount > keys.length);
  return {
    keys: (await Promise.all(reads)).flat(),
    isPartial: more || isSampled || all.length > KEYS_MAX,
  };
}

export function ExpiringKeys({ keys, isPartial }: ExpiringKeyList): VNode {
  const prefixes = [...new Set(keys.map(({ name }) => prefixOf(name)))];
  return (
    <>
      {prefixes.map((prefix) => (
        <Card
          key={prefix}
          title={prefix === '' ? 'Keys with a TTL' : `Keys with a TTL in ${prefix}`}
        >
          <div class="scroll">
            <table>
              <thead>
                <tr>
                  <th>Key</th>
                  <th>Value</th>
                  <th>Remaining TTL</th>
                </tr>
              </thead>
              <tbody>
                {keys.map(
                  (one) => prefixOf(one.name) === prefix && <Row key={one.name} of={one} />,
                )}
              </tbody>
            </table>
          </div>
        </Card>
      ))}
      {isPartial && (
        <p class="muted">Not all keys with a TTL are shown. Search by name to find others.</p>
      )}
    </>
  );
}

/** A value may be large, so it is read only when it has changed. */
function Row({
  of: { key, name, modRevision, ttl, grantedTtl },
}: {
  readonly of: ExpiringKey;
}): VNode {
  const preview = useQuery(
    async (client) => {
      const value =
        (await client.request(KvService.range, { key })).kvs[0]?.value ?? new Uint8Array();
      return (
        escapeBytes(value.subarray(0, VALUE_BYTES_SHOWN)) +
        (value.length > VALUE_BYTES_SHOWN ? '…' : '')
      );
    },
    [modRevision],
  );
  return (
    <tr>
      <td>
        <a href={keyHref(key)}>
          <code>{name}</code>
        </a>
      </td>
      <td>
        {preview.failure === null ? (
          <code>{preview.value}</code>
        ) : (
          <span class="muted">not available</span>
        )}
      </td>
      <td>
        {ttl > 0 ? countdownText(ttl) : 'expiring'}
        <span class="muted"> of {countdownText(grantedTtl)}</span>
      </td>
    </tr>
  );
}
