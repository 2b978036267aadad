/** `conclavectl export -w yaml`: writes the state of a cluster as a file for `apply`. */
import { type ByteString, toByteString } from '@conclave/base';
import type { KeyRange } from '../../shared/subcommand/key-selection.js';
import type { NativeContext } from '../../shared/subcommand/native-command.js';
import { keyPages } from '../data/key-pages.js';
import { readClusterState } from './cluster-state.js';
import { KEYS_MAX, formatDeclaration } from './declaration-file.js';

/** The cluster's own keys must not be created in another. */
const RESERVED_PREFIX = '_conclave/';

/** Keys that are attached to a lease are omitted, because `apply` would make them permanent. */
export async function exportDeclaration(
  { endpoints, out }: NativeContext,
  range: KeyRange,
  revision: number,
): Promise<void> {
  const keys = new Map<ByteString, ByteString>();
  for await (const { kvs } of keyPages(endpoints, range, { revision, keysOnly: false })) {
    for (const { key, value, lease } of kvs) {
      const name = toByteString(key);
      if (lease === 0n && !name.startsWith(RESERVED_PREFIX)) keys.set(name, toByteString(value));
    }
    if (keys.size > KEYS_MAX)
      throw new Error(
        `a file for apply holds at most ${KEYS_MAX} keys; select fewer with KEY --prefix`,
      );
  }
  out.print(
    formatDeclaration({ ...(await readClusterState(endpoints, [])), keys }).replace(/\n$/, ''),
  );
}
