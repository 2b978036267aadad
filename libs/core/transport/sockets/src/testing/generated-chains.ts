/**
 * Generates graphs of certificates from a seed: cross-signatures, loops, CAs with the same name, and random
 * extensions. The keys differ between runs, but the structure does not.
 */
import { generateKeyPairSync } from 'node:crypto';
import type { Random } from '@conclave/base';
import { encodeDer as der, pemBlocks, Tag } from '../x509/der.js';
import type { Purpose } from '../x509/verify-chain.js';
import {
  distinguishedName,
  ecKey,
  integer,
  issue,
  oid,
  sequence,
  type Template,
  TRUE,
} from './certificate-builder.js';

export interface GeneratedChain {
  /** DER, starting with the leaf. */
  readonly presented: readonly Buffer[];
  readonly trusted: readonly Buffer[];
  readonly purpose: Purpose;
}

/** Each theme varies one group of rules, because otherwise nearly every chain would be invalid. */
export const THEMES = ['paths', 'names', 'policies', 'damage'] as const;
type Theme = (typeof THEMES)[number];
type Entity = Pick<Template, 'name' | 'key'>;

export const HOSTS = [
  'a.test',
  'A.test.',
  'b.a.test',
  'c.b.a.test',
  'ba.test',
  'test',
  '*.a.test',
  '10.0.0.1',
  '[::ffff:10.0.0.1]',
  '::1',
];

const KEYS = [
  ecKey(),
  ecKey(),
  ecKey(),
  ecKey(),
  generateKeyPairSync('ed25519'),
  generateKeyPairSync('rsa', { modulusLength: 1_024 }),
];
const DOMAINS = ['test', 'a.test', 'A.Test', 'b.a.test', 'ba.test', 'other'];
const ODD_DOMAINS = [
  '',
  '*',
  '*.a.test',
  '*.test',
  'b*.a.test',
  '.a.test',
  'a.test.',
  'a..test',
  'a b.test',
  '10.0.0.1',
];
const ODD_MAILBOXES = ['Ann', '"ann"', 'a\\nn', '"a@b"', '.ann', 'a..n', 'a n', 'a@b', ''];
const ADDRESSES = [
  '0a000001',
  '0b000001',
  `${'00'.repeat(15)}01`,
  `${'00'.repeat(10)}ffff0a000001`,
];
const NETWORKS = [
  '0a000000ff000000',
  '0a000001ffffffff',
  '00'.repeat(8),
  '00'.repeat(32),
  `fc${'00'.repeat(15)}fe${'00'.repeat(15)}`,
];
const POLICIES = ['2a0301', '2a0302', '551d2000'];
const USAGES = ['2b06010505070301', '2b06010505070302', '551d2500', '2a0304'];

export function generateChain(random: Random, theme: Theme): GeneratedChain {
  const isTangled = theme === 'paths' || random.chance(0.2);
  const cas = Array.from({ length: 1 + random.below(theme === 'names' ? 2 : 4) }, (_, i) => ({
    name: `ca${isTangled ? random.below(3) : i}`,
    key: random.pick(KEYS),
  }));
  const sign = (subject: Entity, issuer: Entity): Buffer =>
    pemBlocks(
      issue(template(random, theme, subject, cas.includes(subject)), issuer),
      'CERTIFICATE',
    )[0]!;
  const issuers = cas.map((ca, i) => sign(ca, cas[i - 1] ?? ca));
  const leaf = sign(
    { name: random.pick(['root', 'é\0x', 'ca0']), key: random.pick(KEYS) },
    cas.at(-1)!,
  );
  const purpose = random.pick(['client', 'server'] as const);
  if (theme !== 'paths')
    return { presented: [leaf, ...issuers.slice(1)], trusted: issuers.slice(0, 1), purpose };
  for (let more = random.below(3); more > 0; more--)
    issuers.push(sign(random.pick(cas), random.pick(cas)));
  const trusted = [...issuers, leaf].filter((_, i) => random.chance(i === 0 ? 0.8 : 0.1));
  if (random.chance(0.5)) issuers.reverse();
  return { presented: [leaf, ...issuers.filter(() => random.chance(0.85))], trusted, purpose };
}

function template(random: Random, theme: Theme, subject: Entity, isCa: boolean): Template {
  const extensions: Template['extensions'] = new Map();
  const add = (share: number, id: string, value: Buffer, isCritical = random.chance(0.3)): void => {
    if (random.chance(share)) extensions.set(id, { value, isCritical });
  };
  const some = (ids: string[]): Buffer[] => ids.filter(() => random.chance(0.6)).map(oid);
  const small = (tag?: number): Buffer[] =>
    random.chance(0.6) ? [integer(random.below(3), tag)] : [];
  const names = (isRule: boolean): Buffer[] =>
    Array.from({ length: 1 + random.below(2) }, () => generalName(random, isRule));
  const isOdd = (): boolean => theme === 'paths' && random.chance(0.03);
  if (isCa && !isOdd()) add(1, '551d13', sequence(TRUE));
  if (theme === 'paths') {
    add(0.3, '551d13', sequence(...(random.chance(0.8) ? [TRUE] : []), ...small()));
    add(
      0.2,
      '551d0f',
      der(
        Tag.BIT_STRING,
        Buffer.from(random.pick(['0204', '0780', '0106', '00', '070080']), 'hex'),
      ),
    );
    add(0.3, '551d25', sequence(...some(USAGES)));
    add(0.3, '551d0e', der(Tag.OCTET_STRING, random.pick(['a', 'b'])), isOdd());
    add(0.3, '551d23', sequence(der(Tag.PRIMITIVE, random.pick(['a', 'b']))), isOdd());
    add(0.1, '551d11', sequence(...names(false)));
    add(0.05, '2a0304', sequence());
  } else if (theme === 'names') {
    add(isCa ? 0.15 : 1, '551d11', sequence(...names(false)));
    const subtrees = random
      .pick([[0], [1], [0, 1]])
      .map((field) => der(Tag.CONSTRUCTED + field, ...names(true).map((name) => sequence(name))));
    add(isCa ? 0.7 : 0.05, '551d1e', sequence(...subtrees));
  } else if (theme === 'policies') {
    const policy = (): Buffer =>
      oid(random.pick(random.chance(0.1) ? POLICIES : POLICIES.slice(0, 2)));
    add(0.9, '551d20', sequence(...some(POLICIES).map((id) => sequence(id))));
    add(
      0.4,
      '551d21',
      sequence(...Array.from({ length: 1 + random.below(2) }, () => sequence(policy(), policy()))),
    );
    add(0.7, '551d24', sequence(...small(Tag.PRIMITIVE), ...small(Tag.PRIMITIVE + 1)));
    add(0.3, '551d36', integer(random.below(3)));
  } else {
    const [id, intact] = random.pick(Object.entries(INTACT));
    const damaged = Buffer.from(intact);
    damaged[random.below(damaged.length)]! ^= 1 << random.below(8);
    add(0.4, id, damaged);
  }
  return {
    ...subject,
    extensions,
    serial: 1 + random.below(2 ** 30),
    version: isOdd() ? 1 : 3,
    validity: isOdd()
      ? random.pick([
          [-2, -1],
          [1, 2],
        ] as const)
      : [-1, 1],
    hash: isOdd() ? random.pick(['sha1', 'sha224', 'sha384'] as const) : 'sha256',
    ...(random.chance(0.3) && { pssSaltBytes: isOdd() ? 20 : 32 }),
  };
}

/** The extensions that limit what a certificate may do. The theme `damage` flips a bit before signing. */
const INTACT = {
  '551d0f': der(Tag.BIT_STRING, Buffer.from([2, 0x84])),
  '551d11': sequence(der(0x82, 'a.test'), der(0x86, 'x://a.test:1/p'), der(0x87, '\n\0\0\x01')),
  '551d13': sequence(TRUE, integer(1)),
  '551d1e': sequence(
    der(Tag.CONSTRUCTED, sequence(der(0x82, 'test')), sequence(der(0x81, 'a@test'))),
  ),
  '551d20': sequence(sequence(oid('2a0301'))),
  '551d24': sequence(integer(1, Tag.PRIMITIVE)),
  '551d25': sequence(...USAGES.slice(0, 2).map(oid)),
};

function generalName(random: Random, isRule: boolean): Buffer {
  const domain = random.chance(0.15)
    ? random.pick(ODD_DOMAINS)
    : (isRule && random.chance(0.3) ? '.' : '') + random.pick(DOMAINS);
  const mailbox = `${random.chance(0.3) ? random.pick(ODD_MAILBOXES) : 'ann'}@${domain}`;
  const uri = random.pick([
    'spiffe://H/a',
    'https://H',
    'https://u:p@H:1/?q',
    '//H',
    'urn:H',
    'x://[::1]/H',
    'x://H:y',
    'x://H/%zz',
    'x://other#@H',
  ]);
  if (random.chance(0.04)) return der(0xa4, distinguishedName(domain));
  return random.pick([
    der(0x82, domain),
    der(0x82, domain),
    der(0x81, isRule && random.chance(0.5) ? domain : mailbox),
    der(0x86, isRule ? domain : uri.replace('H', domain)),
    der(0x87, Buffer.from(random.pick(isRule ? NETWORKS : ADDRESSES), 'hex')),
  ]);
}
