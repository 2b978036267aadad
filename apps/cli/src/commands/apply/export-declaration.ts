/** `conclavectl export -w yaml`: writes the state of a cluster as a file for `apply`. */
import { isDeepStrictEqual } from 'node:util';
import { type ByteString, encodeUtf8, toByteString } from '@conclave/base';
import { plural } from '@conclave/diagnostics';
import { SETTING_FILE_BYTES_MAX } from '@conclave/sockets';
import type { KeyRange } from '../../shared/subcommand/key-selection.js';
import type { NativeContext } from '../../shared/subcommand/native-command.js';
import { keyPages } from '../data/key-pages.js';
import { readClusterState } from './cluster-state.js';
import { KEYS_MAX, formatDeclaration, parseDeclaration } from './declaration-file.js';
import { type Permission, ROOT } from './declaration.js';
import { permissionText } from './plan-changes.js';

/** The cluster's own keys must not be created in another. */
const RESERVED_PREFIX = '_conclave/';

const ADVICE = 'select fewer keys with KEY --prefix';

/** Warns of everything that `apply` would not reproduce, and fails if `apply` would reject the file. */
export async function exportDeclaration(
  context: NativeContext,
  range: KeyRange,
  revision: number,
): Promise<void> {
  const { endpoints, out, err } = context;
  const keys = await readKeys(context, range, revision);
  const state = await readClusterState(endpoints, []);
  const users = new Map(
    [...state.users].map(([name, user]) => [name, { ...user, keepPassword: true }]),
  );
  const root = users.get(ROOT);
  if (root && !root.roles.includes(ROOT))
    err.print(
      'Warning: the user root does not have the role root, and apply will give it that role',
    );
  if (root) root.roles = [...new Set([ROOT, ...root.roles])];
  // A user can have the role root although it has not been created.
  const implicit = [...users.values()].some((user) => user.roles.includes(ROOT)) ? [ROOT] : [];
  const permissionsOf = (role: string): Permission[] =>
    (state.roles.get(role) ?? []).flatMap(({ key, rangeEnd, access }) => {
      if (access !== 'nothing') return { key, rangeEnd, access };
      err.print(
        `Warning: omitted a permission without effect: ${permissionText(role, { key, rangeEnd, access })}`,
      );
      return [];
    });
  const roles = new Map(
    [...state.roles.keys(), ...implicit].sort().map((name) => [name, permissionsOf(name)]),
  );
  const text = formatDeclaration({ ...state, roles, users, keys });
  const read = parseDeclaration(encodeUtf8(text), () => new Uint8Array(0));
  if (Array.isArray(read)) throw new Error(`apply would reject the export: ${read[0]}; ${ADVICE}`);
  if (!isDeepStrictEqual([read.keys, read.roles], [keys, roles]))
    throw new Error('YAML would change one of the keys or values; export them without -w yaml');
  out.print(text.replace(/\n$/, ''));
}

async function readKeys(
  { endpoints, err }: NativeContext,
  range: KeyRange,
  revision: number,
): Promise<Map<ByteString, ByteString>> {
  const keys = new Map<ByteString, ByteString>();
  let [bytes, omitted] = [0, 0];
  for await (const { kvs } of keyPages(endpoints, range, { revision, keysOnly: false })) {
    for (const { key, value, lease } of kvs) {
      const name = toByteString(key);
      // `apply` would make a leased key permanent.
      if (lease !== 0n || name.startsWith(RESERVED_PREFIX)) omitted++;
      else {
        keys.set(name, toByteString(value));
        bytes += key.length + value.length;
      }
    }
    if (keys.size > KEYS_MAX || bytes > SETTING_FILE_BYTES_MAX)
      throw new Error(`a file for apply holds at most ${KEYS_MAX} keys and 16 MiB; ${ADVICE}`);
  }
  if (omitted > 0)
    err.print(
      `Warning: omitted ${plural(omitted, 'key')} with a lease or under ${RESERVED_PREFIX}`,
    );
  return keys;
}
