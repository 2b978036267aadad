import { encodeUtf8, toByteString } from '@conclave/base';

/** Such a name is its own UTF-8 encoding, so sorting needs no copy of it. */
const ASCII = /^[\x20-\x7e]*$/;

/** Returns the names in UTF-8 byte order, as etcd lists users and roles. */
export function sortedNames(names: Iterable<string>): string[] {
  const keyed = [...names].map((name) => ({
    name,
    key: ASCII.test(name) ? name : toByteString(encodeUtf8(name)),
  }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return keyed.map(({ name }) => name);
}
