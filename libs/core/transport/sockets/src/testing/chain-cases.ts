/**
 * Certificate chains for tests: a valid chain, and named mutations of it with Go's result.
 * The unit test applies each mutation alone. The differential test also combines them at random.
 */
import { generateKeyPairSync } from 'node:crypto';

import { encodeDer as der, Tag } from '../x509/der.js';
import type { Purpose } from '../x509/verify-chain.js';
import {
  distinguishedName,
  ecKey,
  integer,
  issue,
  type KeyPair,
  oid,
  sequence,
  type Template,
  TRUE,
} from './certificate-builder.js';

/** The leaf of the valid chain has this name. */
export const HOST = 'db.example.test';
export const REVOKED_SERIAL = 0x1000;

/** `root` signs `upper`, which signs `lower`, which signs `leaf`. */
const CAS = ['root', 'upper', 'lower'] as const;
const LEVELS = [...CAS, 'leaf'] as const;
type Level = (typeof LEVELS)[number];
/** `twin` is a self-signed CA with the name of `root` and another key. `stale` is an expired `lower`. */
type Slot = Level | 'twin' | 'stale';

interface Plan extends Record<Level, Template> {
  readonly purpose: Purpose;
  trusted: Slot[];
  /** The certificates that follow the leaf. */
  presented: Slot[];
  /** This certificate is signed with the wrong key. */
  forged?: Level;
}

export interface Mutation {
  readonly name: string;
  readonly isAccepted: boolean;
  readonly apply: (plan: Plan) => unknown;
  /** Go before 1.26 may have another result. */
  readonly needsNewGo?: boolean;
}

export interface Chain {
  readonly trusted: string;
  readonly cert: string;
  readonly key: string;
}

const Id = {
  keyId: '551d0e',
  keyUsage: '551d0f',
  altNames: '551d11',
  basic: '551d13',
  names: '551d1e',
  policies: '551d20',
  mappings: '551d21',
  policyLimits: '551d24',
  usages: '551d25',
  inhibitAny: '551d36',
  unknown: '2a0304',
};
const USAGE = { server: oid('2b06010505070301'), client: oid('2b06010505070302') };
const [POLICY_A, POLICY_B, ANY_POLICY] = [oid('2a0301'), oid('2a0302'), oid('551d2000')];

const dns = (name: string): Buffer => der(0x82, name);
const email = (name: string): Buffer => der(0x81, name);
const uri = (name: string): Buffer => der(0x86, name);
const ip = (...bytes: number[]): Buffer => der(0x87, Buffer.from(bytes));
const TEN_NET = ip(10, 0, 0, 0, 255, 0, 0, 0);
const DIRECTORY = der(0xa4, distinguishedName('other'));
const subtrees = (field: number, names: Buffer[]): Buffer =>
  sequence(der(Tag.CONSTRUCTED + field, ...names.map((name) => sequence(name))));
const permit = (...names: Buffer[]): Buffer => subtrees(0, names);
const exclude = (...names: Buffer[]): Buffer => subtrees(1, names);
const keyUsage = (bits: number): Buffer => der(Tag.BIT_STRING, Buffer.from([0, bits]));

function set(template: Template, id: string, value: Buffer, isCritical = false): void {
  template.extensions.set(id, { value, isCritical });
}

let sharedRsaKey: KeyPair | undefined;
const rsaKey = (): KeyPair =>
  (sharedRsaKey ??= generateKeyPairSync('rsa', { modulusLength: 2_048 }));

type Row = readonly [name: string, isAccepted: boolean, apply: Mutation['apply']];

const trust = (trusted: Slot[], presented: Slot[]) => (plan: Plan) =>
  Object.assign(plan, { trusted, presented });
const named =
  (...names: Buffer[]) =>
  (plan: Plan) =>
    set(plan.leaf, Id.altNames, sequence(...names));
const constrain =
  (level: Level, constraints: Buffer, ...names: Buffer[]) =>
  (plan: Plan) => {
    set(plan[level], Id.names, constraints, true);
    if (names.length > 0) named(dns(HOST), ...names)(plan);
  };
/** `upper` requires an explicit policy. Each CA and the leaf assert one policy. */
const policies =
  (upper: Buffer, lower: Buffer, leaf: Buffer, more?: Mutation['apply']) => (plan: Plan) => {
    set(plan.upper, Id.policyLimits, sequence(integer(0, Tag.PRIMITIVE)), true);
    set(plan.upper, Id.policies, sequence(sequence(upper)));
    set(plan.lower, Id.policies, sequence(sequence(lower)));
    set(plan.leaf, Id.policies, sequence(sequence(leaf)));
    more?.(plan);
  };
const mapAToB = (plan: Plan): void =>
  set(plan.lower, Id.mappings, sequence(sequence(POLICY_A, POLICY_B)));

const PATHS: readonly Row[] = [
  ['valid chain', true, () => undefined],
  ['only the issuing CA is trusted', true, trust(['lower'], [])],
  ['only an intermediate CA is trusted', true, trust(['upper'], ['lower', 'upper', 'root'])],
  ['the leaf is trusted', true, trust(['leaf'], [])],
  ['every CA is trusted', true, trust(['root', 'upper', 'lower'], [])],
  ['the root is presented', true, trust(['root'], ['lower', 'upper', 'root'])],
  ['intermediates out of order', true, trust(['root'], ['upper', 'lower'])],
  ['an intermediate is missing', false, trust(['root'], ['lower'])],
  ['the root is presented but not trusted', false, trust([], ['lower', 'upper', 'root'])],
  ['a CA with the same name is listed first', true, trust(['twin', 'root'], ['lower', 'upper'])],
  ['a CA with the same name is listed last', true, trust(['root', 'twin'], ['lower', 'upper'])],
  ['only a CA with the same name is trusted', false, trust(['twin'], ['lower', 'upper', 'root'])],
  ['an expired issuer is presented first', true, trust(['root'], ['stale', 'upper', 'lower'])],
  ['an expired issuer is trusted as well', true, trust(['stale', 'root'], ['lower', 'upper'])],
  ['only an expired issuer is trusted', false, trust(['stale'], ['lower'])],
  ['the leaf is named like its CA', true, (p) => (p.leaf.name = p.lower.name)],
  ['all have one name', true, (p) => LEVELS.map((level) => (p[level].name = p.root.name))],
  [
    'the issuer name differs in case',
    false,
    (p) => (p.leaf.issuerName = p.lower.name.toUpperCase()),
  ],
];

const REVOCATIONS: readonly Row[] = [
  ['the leaf is revoked', false, (p) => (p.leaf.serial = REVOKED_SERIAL)],
  ['a presented CA is revoked', false, (p) => (p.lower.serial = REVOKED_SERIAL)],
  ['a revoked serial equals that of the root', true, (p) => (p.root.serial = REVOKED_SERIAL)],
];

const NAMES: readonly Row[] = [
  [
    'the host is only the common name',
    false,
    (p) => [named(ip(127, 0, 0, 1))(p), (p.leaf.name = HOST)],
  ],
  [
    'no alternative names',
    false,
    (p) => [p.leaf.extensions.delete(Id.altNames), (p.leaf.name = HOST)],
  ],
  ['upper-case host', true, named(dns(HOST.toUpperCase()))],
  ['wildcard', true, named(dns('*.example.test'))],
  ['wildcard for two labels', false, named(dns('*.test'))],
  ['partial wildcard', false, named(dns('d*.example.test'))],
  ['wildcard in the middle', false, named(dns('db.*.test'))],
  ['host followed by a null byte', false, named(dns(`${HOST}\0.evil.test`))],
  ['host in a URI', false, named(uri(`https://${HOST}/`))],
  ['permitted IP range', true, constrain('upper', permit(TEN_NET), ip(10, 1, 2, 3))],
  [
    'address outside the permitted range',
    false,
    constrain('upper', permit(TEN_NET), ip(11, 1, 2, 3)),
  ],
  ['excluded IP range', false, constrain('upper', exclude(TEN_NET), ip(10, 1, 2, 3))],
  ['permitted email domain', true, constrain('upper', permit(email('a.test')), email('x@a.test'))],
  ['excluded mailbox', false, constrain('upper', exclude(email('x@a.test')), email('x@A.test'))],
  [
    'permitted URI domain',
    true,
    constrain('upper', permit(uri('.a.test')), uri('spiffe://b.a.test/x')),
  ],
  [
    'URI outside the permitted domain',
    false,
    constrain('upper', permit(uri('a.test')), uri('spiffe://b.test/x')),
  ],
  ['constraint that is a partial label', false, constrain('upper', permit(dns('ample.test')))],
  ['constraint for subdomains only', false, constrain('upper', permit(dns(`.${HOST}`)))],
  [
    'second name outside the constraint',
    false,
    constrain('upper', permit(dns(HOST)), dns('a.test')),
  ],
  ['critical directory name constraint', false, constrain('upper', exclude(DIRECTORY))],
];

const KEYS: readonly Row[] = [
  ['RSA', true, (p) => (p.lower.key = rsaKey())],
  ['RSA-PSS', true, (p) => [(p.lower.key = rsaKey()), (p.leaf.pssSaltBytes = 32)]],
  [
    'RSA-PSS with a short salt',
    false,
    (p) => [(p.lower.key = rsaKey()), (p.leaf.pssSaltBytes = 8)],
  ],
  ['RSA with SHA-1', false, (p) => [(p.lower.key = rsaKey()), (p.leaf.hash = 'sha1')]],
  ['Ed25519', true, (p) => (p.lower.key = generateKeyPairSync('ed25519'))],
  ['P-384', true, (p) => [(p.lower.key = ecKey('P-384')), (p.leaf.hash = 'sha384')]],
  ['secp256k1', false, (p) => (p.lower.key = ecKey('secp256k1'))],
  ['SHA-224', false, (p) => (p.leaf.hash = 'sha224')],
  ['leaf without digitalSignature', true, (p) => set(p.leaf, Id.keyUsage, keyUsage(0x20), true)],
];

function rowsFor(level: Level): Row[] {
  const other = ({ purpose }: Plan): Buffer => USAGE[purpose === 'server' ? 'client' : 'server'];
  const rows: Row[] = [
    ['expired', false, (p) => (p[level].validity = [-2, -1])],
    ['not yet valid', false, (p) => (p[level].validity = [1, 2])],
    ['forged signature', level === 'root', (p) => (p.forged = level)],
    ['SHA-1', level === 'root', (p) => (p[level].hash = 'sha1')],
    ['version 1', level === 'root', (p) => (p[level].version = 1)],
    ['unknown extension', true, (p) => set(p[level], Id.unknown, sequence())],
    ['unknown critical extension', false, (p) => set(p[level], Id.unknown, sequence(), true)],
    [
      'matching extended key usage',
      true,
      (p) => set(p[level], Id.usages, sequence(USAGE[p.purpose])),
    ],
    ['other extended key usage', false, (p) => set(p[level], Id.usages, sequence(other(p)))],
    ['any extended key usage', true, (p) => set(p[level], Id.usages, sequence(oid('551d2500')))],
  ];
  const below = LEVELS.length - 2 - LEVELS.indexOf(level);
  const caRows: Row[] = [
    ['no basic constraints', false, (p) => p[level].extensions.delete(Id.basic)],
    ['not a CA', false, (p) => set(p[level], Id.basic, sequence(), true)],
    ['no keyCertSign', false, (p) => set(p[level], Id.keyUsage, keyUsage(0x82), true)],
    ['no key usage', true, (p) => p[level].extensions.delete(Id.keyUsage)],
    ...[0, 1, 2].map((max): Row => {
      return [
        `path length ${max}`,
        below <= max,
        (p) => set(p[level], Id.basic, sequence(TRUE, integer(max))),
      ];
    }),
    ['permits the domain', true, constrain(level, permit(dns('EXAMPLE.test')))],
    ['permits another domain', false, constrain(level, permit(dns('other.test')))],
    ['excludes the domain', false, constrain(level, exclude(dns('.example.test')))],
    ['excludes another domain', true, constrain(level, exclude(dns('other.test')))],
  ];
  return [...rows, ...(level === 'leaf' ? [] : caRows)].map(([name, ...rest]) => [
    `${level}: ${name}`,
    ...rest,
  ]);
}

const NEW_GO: readonly Row[] = [
  ['negative serial number', false, (p) => (p.leaf.serial = -5)],
  [
    'critical key identifier',
    false,
    (p) => set(p.leaf, Id.keyId, der(Tag.OCTET_STRING, 'id'), true),
  ],
  [
    'RSA with 512 bits',
    false,
    (p) => (p.lower.key = generateKeyPairSync('rsa', { modulusLength: 512 })),
  ],
  [
    'wildcard covers an excluded name',
    false,
    constrain('upper', exclude(dns('x.a.test')), dns('*.a.test')),
  ],
  ['required policy is present', true, policies(POLICY_A, POLICY_A, POLICY_A)],
  ['required policy is missing', false, policies(POLICY_A, POLICY_A, POLICY_B)],
  ['required policy through anyPolicy', true, policies(POLICY_A, ANY_POLICY, POLICY_A)],
  ['anyPolicy does not widen the policy', false, policies(POLICY_A, ANY_POLICY, POLICY_B)],
  [
    'anyPolicy is inhibited',
    false,
    policies(POLICY_A, ANY_POLICY, POLICY_A, (p) => set(p.upper, Id.inhibitAny, integer(0))),
  ],
  ['mapped policy', true, policies(POLICY_A, POLICY_A, POLICY_B, mapAToB)],
  ['policy that was mapped away', false, policies(POLICY_A, POLICY_A, POLICY_A, mapAToB)],
  ...[2, 3].map((skip): Row => {
    const limits = sequence(integer(skip, Tag.PRIMITIVE));
    return [
      `policy required after ${skip}`,
      skip > 2,
      (p) => set(p.upper, Id.policyLimits, limits),
    ];
  }),
];

const toMutation = ([name, isAccepted, apply]: Row): Mutation => ({ name, isAccepted, apply });

export const MUTATIONS: readonly Mutation[] = [
  ...[...PATHS, ...REVOCATIONS, ...NAMES, ...KEYS, ...LEVELS.flatMap(rowsFor)].map(toMutation),
  ...NEW_GO.map((row) => ({ ...toMutation(row), needsNewGo: true })),
];

/** `id` makes the names unique, so that the anchors of many chains can share one file. */
export function buildChain(
  id: string,
  purpose: Purpose,
  mutations: readonly Pick<Mutation, 'apply'>[],
): Chain {
  const template = (level: Level): Template => {
    const name = `${level} ${id}`;
    return {
      name,
      key: ecKey(),
      serial: 1,
      version: 3,
      validity: [-1, 1],
      hash: 'sha256',
      extensions: new Map(),
    };
  };
  const plan: Plan = {
    purpose,
    root: template('root'),
    upper: template('upper'),
    lower: template('lower'),
    leaf: template('leaf'),
    trusted: ['root'],
    presented: ['lower', 'upper'],
  };
  for (const level of CAS) {
    set(plan[level], Id.basic, sequence(TRUE), true);
    set(plan[level], Id.keyUsage, keyUsage(0x06), true);
  }
  named(dns(HOST))(plan);
  for (const { apply } of mutations) apply(plan);

  const signedBy = (level: Level, issuer: Template): string =>
    issue(plan[level], plan.forged === level ? { ...issuer, key: ecKey() } : issuer);
  const twin = { ...plan.root, key: ecKey() };
  const pems: Record<Slot, string> = {
    root: signedBy('root', plan.root),
    upper: signedBy('upper', plan.root),
    lower: signedBy('lower', plan.upper),
    leaf: signedBy('leaf', plan.lower),
    twin: issue(twin, twin),
    stale: issue({ ...plan.lower, validity: [-2, -1] }, plan.upper),
  };
  return {
    trusted: plan.trusted.map((slot) => pems[slot]).join(''),
    cert: pems.leaf + plan.presented.map((slot) => pems[slot]).join(''),
    key: plan.leaf.key.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}

/** Makes the leaf valid for 127.0.0.1. */
export const LOOPBACK = { apply: named(ip(127, 0, 0, 1)) };
