/** Generates a store and a file for `apply`, and models the access that they give. It shares no code with the command. */
import type { Random } from '@conclave/base';

export const USERS = ['root', 'ann', 'bob', 'null'];
export const PASSWORDS = ['old', 'new'];
/** One key from each part into which `RANGES` divide the key space. */
export const PROBES = ['a/', 'a/1', 'b', 'c', 'z'];
const ROLES = ['team', 'ops', '~'];
const RANGES = [
  ['a/', 'a0'],
  ['a/', ''],
  ['b', ''],
  ['b', 'd'],
  ['\0', '\0'],
] as const;
/** Old releases of etcd accept these ranges, which select no key. */
const EMPTY_RANGES = [
  ['', '\0'],
  ['c', 'b'],
] as const;
const ACCESS = ['read', 'write', 'readwrite'];
const FRAGMENTS = [
  'a',
  ' ',
  '\n',
  '\r',
  '\t',
  '\0',
  '#',
  ': ',
  '"',
  "'",
  '\\',
  '~',
  'null',
  '<<',
  '---',
  '\xff',
  '\xc2\x85',
  '\xef\xbb\xbf',
  '\xe2\x80\xa8',
  'x'.repeat(50),
];

/** `type` is an index into `ACCESS`, or an unknown permission type. */
export type Grant = { key: string; end: string; type: number };
export type ModelUser = { roles: string[]; password: string | null; keepsPassword?: boolean };
export type Limits = { keys?: number; bytes?: number; writesPerSecond?: number };

/** Keys and values are byte strings. */
export interface Model {
  authentication: boolean;
  roles: Record<string, Grant[]>;
  users: Record<string, ModelUser>;
  quotas: Record<string, Limits>;
  keys: Record<string, string>;
}

function some<T>(random: Random, all: readonly T[], share = 0.5): T[] {
  return all.filter(() => random.chance(share));
}

function recordOf<T>(names: readonly string[], make: (name: string) => T): Record<string, T> {
  return Object.fromEntries(names.map((name) => [name, make(name)]));
}

export function awkwardBytes(random: Random): string {
  return Array.from({ length: random.below(6) }, () => random.pick(FRAGMENTS)).join('');
}

function generate(
  random: Random,
  ranges: readonly (readonly [string, string])[],
  types: number,
): Model {
  const roles = recordOf(some(random, ROLES, 0.8), () =>
    some(random, ranges, 0.35).map(([key, end]) => ({ key, end, type: random.below(types) })),
  );
  return {
    authentication: random.chance(0.7),
    roles,
    users: recordOf(some(random, USERS, 0.8), () => ({
      roles: [...some(random, Object.keys(roles)), ...some(random, ['root'], 0.15)],
      password: random.pick([...PASSWORDS, null]),
    })),
    quotas: recordOf(some(random, ['q/', 'q/x']), () => ({
      ...(random.chance(0.5) && { keys: 1 + random.below(5) }),
      ...(random.chance(0.3) && { bytes: 10 + random.below(50) }),
      ...(random.chance(0.3) && { writesPerSecond: 2 + random.below(3) }),
    })),
    keys: recordOf(some(random, ['q/1', 'q/2', 'q/x1', 'q/x2', 'k']), () => `v${random.below(9)}`),
  };
}

/** A store from etcd may have a range twice in one role, permissions that grant nothing, and no role root. */
export function generateStore(random: Random): Model {
  const store = random.chance(0.4)
    ? generate(random, [...RANGES, ...RANGES, ...EMPTY_RANGES], 4)
    : generate(random, RANGES, 3);
  if (random.chance(0.7)) store.roles['root'] = [];
  if (store.authentication) store.users['root'] = { roles: ['root'], password: 'old' };
  store.keys[awkwardBytes(random) || '<<'] = awkwardBytes(random);
  return store;
}

export function generateFile(random: Random): Partial<Model> {
  const { authentication, roles, users, quotas, keys } = generate(random, RANGES, 3);
  for (const user of Object.values(users))
    if (random.chance(0.9)) user.keepsPassword = random.chance(0.3);
  delete users['root']?.keepsPassword;
  if (random.chance(0.15)) roles['root'] = [{ key: 'b', end: '', type: 0 }];
  const sections = some(random, Object.entries({ roles, users, quotas, keys }), 0.9);
  return { ...Object.fromEntries(sections), ...(authentication && { authentication }) };
}

/** Writes JSON as a program would, with null for a missing value. A password is in the file of its name. */
export function textOf({ roles, users, ...rest }: Partial<Model>): string {
  const permission = ({ key, end, type }: Grant) => ({
    key,
    rangeEnd: end || null,
    access: ACCESS[type],
  });
  return JSON.stringify({
    ...rest,
    roles: roles
      ? recordOf(Object.keys(roles), (name) => ({ permissions: roles[name]!.map(permission) }))
      : null,
    users:
      users &&
      recordOf(Object.keys(users), (name) => ({
        roles: users[name]!.roles,
        passwordFile: users[name]!.password ?? undefined,
        keepPassword: users[name]!.keepsPassword,
      })),
  });
}

/** The store that the manual promises after a successful run. */
export function expectedStore(store: Model, file: Partial<Model>, prunes: boolean): Model {
  const merge = <T>(
    old: Record<string, T>,
    given: Record<string, T> | undefined,
    both: (a: T, b: T) => T,
  ): Record<string, T> => ({
    ...(prunes && given ? {} : old),
    ...recordOf(Object.keys(given ?? {}), (name) =>
      old[name] && !prunes ? both(old[name], given![name]!) : given![name]!,
    ),
  });
  const authentication = store.authentication || file.authentication === true;
  const roles = merge(store.roles, file.roles, (_, given) => given);
  const users = merge(store.users, file.users, (_, given) => given);
  for (const [name, given] of Object.entries(file.users ?? {})) {
    const kept = given.keepsPassword === false ? null : (store.users[name]?.password ?? null);
    users[name] = {
      roles: name === 'root' ? ['root'] : given.roles,
      password: given.password ?? kept,
    };
  }
  if (store.users['root']) users['root'] ??= store.users['root'];
  const quotas = merge(store.quotas, file.quotas, (a, b) => ({ ...a, ...b }));
  return { authentication, roles, users, quotas, keys: { ...file.keys, ...store.keys } };
}

/** Lists what each credential may do while authentication is enabled, as `USER CREDENTIAL ACTION KEY`. */
export function accessOf({ users, roles }: Model): string[] {
  return Object.entries(users)
    .flatMap(([name, user]) => {
      const grants = user.roles.flatMap((role) => roles[role] ?? []);
      const allows = (action: string, probe: string): boolean =>
        user.roles.includes('root') ||
        grants.some(
          ({ key, end, type }) =>
            key !== '' &&
            ACCESS[type]?.includes(action) &&
            (end === '' ? probe === key : probe >= key && (end === '\0' || probe < end)),
        );
      return accessLines(name, user.password, user.roles.includes('root'), allows);
    })
    .sort();
}

export function accessLines(
  name: string,
  password: string | null,
  isAdmin: boolean,
  allows: (action: 'read' | 'write', key: string) => boolean,
): string[] {
  const actions = (['read', 'write'] as const).flatMap((action) =>
    PROBES.filter((key) => allows(action, key)).map((key) => `${action} ${key}`),
  );
  return ['certificate', ...(password === null ? [] : [password])].flatMap((credential) =>
    ['login', ...(isAdmin ? ['admin'] : []), ...actions].map(
      (one) => `${name} ${credential} ${one}`,
    ),
  );
}
