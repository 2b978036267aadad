import { encodeUtf8, toByteString } from '@conclave/base';

/** Returns the names in UTF-8 byte order, as etcd lists users and roles. */
export function sortedNames(names: Iterable<string>): string[] {
  const keyed = [...names].map((name) => ({ name, key: toByteString(encodeUtf8(name)) }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return keyed.map(({ name }) => name);
}
