/** Names of users and roles in the order of their bytes, as etcd lists them. */
import { encodeUtf8, toByteString } from '@conclave/base';

/** A new array. */
export function sortedNames(names: Iterable<string>): string[] {
  const keyed = [...names].map((name) => ({ name, key: toByteString(encodeUtf8(name)) }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return keyed.map(({ name }) => name);
}
