/**
 * A directory with an authority of its own and what it signed: one certificate for all members, one for all
 * gateways, one for discovery services, one for each user. What is in it says what it is for, so that all can
 * be made anew from it.
 *
 *     ca.crt ca.key   member.crt member.key   gateway.crt ...   discovery.crt ...   user-root.crt ...
 *     revoked.crl, once something was revoked (`revocations.ts`)
 *
 * Only those of users have a common name: no server can pass for a user by its certificate.
 * Only those of members and gateways have the host name `PEER_NAME`: members demand it of each other, for
 * whoever gets in at a peer port may do everything, and users have certificates of the same authority.
 */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import {
  type CertificatePair,
  type CertificateWish,
  type PairFiles,
  makeAuthority,
  makeCertificate,
  readCertificate,
  readPair,
  writePair,
} from '@conclave/certs';

export interface CertificateOptions {
  readonly directory: string;
  /** Null: those that the certificates have. */
  readonly hosts: readonly string[] | null;
  readonly users: readonly string[];
  readonly days: number;
}

/** What is there now. */
export interface MadeCertificates {
  readonly directory: string;
  readonly users: readonly string[];
  readonly validTo: Date;
}

export class CertificateFault extends Error {}

const AUTHORITY_DAYS = 3_650;
const ORGANIZATION = 'conclave';
export const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const USER = /^user-(.+)\.crt$/;
/** Leads nowhere. */
export const PEER_NAME = 'peer.conclave';
/** Servers, and whether they may enter peer ports. */
export const SERVERS = { member: true, gateway: true, discovery: false } as const;
/** Each machine speaks with itself, too. */
const LOCAL = ['localhost', '127.0.0.1', '::1'];

export function filesOf(directory: string, name: string): PairFiles {
  return { certFile: join(directory, `${name}.crt`), keyFile: join(directory, `${name}.key`) };
}

/** Null: a certificate can be made for it. */
export function hostFault(host: string): string | null {
  const isName = /^(\*\.)?[a-z\d_]([a-z\d_-]*[a-z\d_])?(\.[a-z\d_]([a-z\d_-]*[a-z\d_])?)*$/i;
  // What looks like an address and is none was mistyped.
  const isNumber = /^[\d.]+$/.test(host);
  return isIP(host) !== 0 || (isName.test(host) && !isNumber && host.length <= 253)
    ? null
    : `${host} is not a valid hostname or IP address; omit the scheme and port`;
}

/** Null: it can be in a certificate and in the name of a file. */
export function userFault(name: string): string | null {
  // oxlint-disable-next-line no-control-regex -- these are what a file name must not have
  return /^[^/\\\x00-\x1f]{1,64}$/.test(name)
    ? null
    : `${JSON.stringify(name)} is not a valid user name; use 1 to 64 characters without slashes`;
}

/** Makes the authority and all that it signs. Throws a `CertificateFault` when there is one already. */
export async function initCertificates(options: CertificateOptions): Promise<MadeCertificates> {
  const { directory } = options;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const found = readdirSync(directory).find((name) => /\.(crt|key)$/.test(name));
  if (found !== undefined) {
    const advice =
      'use another directory, or run `conclavectl certs renew` to reissue the certificates';
    throw new CertificateFault(`${join(directory, found)} already exists; ${advice}`);
  }
  const subject = { commonName: 'conclave authority', organization: ORGANIZATION };
  const authority = await makeAuthority(subject, AUTHORITY_DAYS);
  writePair(filesOf(directory, 'ca'), authority);
  return sign(authority, options, options.hosts ?? []);
}

/** Makes new certificates and keys for whoever has one, and for further users, signed as before. */
export async function renewCertificates(options: CertificateOptions): Promise<MadeCertificates> {
  const { directory } = options;
  const files = filesOf(directory, 'ca');
  for (const file of [files.certFile, files.keyFile]) {
    if (!existsSync(file))
      throw new CertificateFault(`${file} not found; the CA is required to sign certificates`);
  }
  const had = readdirSync(directory).flatMap((name) => USER.exec(name)?.[1] ?? []);
  const users = [...new Set([...had, ...options.users])].sort();
  const hosts = options.hosts ?? hostsIn(filesOf(directory, 'member').certFile);
  return sign(authorityIn(files), { ...options, users }, hosts);
}

/** While one authority takes the place of another both are in the file; that with the key signs. */
export function authorityIn({ certFile, keyFile }: PairFiles): CertificatePair {
  const { certificate: all, key } = readPair({ certFile, keyFile });
  const own = createPrivateKey(key);
  const certificate = (all.match(CERTIFICATES) ?? []).find((pem) => {
    return new X509Certificate(pem).checkPrivateKey(own);
  });
  if (certificate !== undefined) return { certificate, key };
  const advice = 'restore the matching CA certificate and key. Nothing was changed';
  throw new CertificateFault(`${keyFile} does not match any certificate in ${certFile}; ${advice}`);
}

function hostsIn(file: string): readonly string[] {
  if (existsSync(file)) return readCertificate(readFileSync(file, 'utf8')).hosts;
  throw new CertificateFault(`${file} not found, so the hostnames are unknown; pass --hosts`);
}

async function sign(
  authority: CertificatePair,
  { directory, users, days }: CertificateOptions,
  hosts: readonly string[],
): Promise<MadeCertificates> {
  const wishes = new Map<string, CertificateWish>();
  for (const [name, isPeer] of Object.entries(SERVERS)) {
    const subject = { commonName: '', organization: `${ORGANIZATION} ${name}` };
    const all = [...new Set([...hosts, ...LOCAL])].filter((host) => host !== PEER_NAME);
    if (isPeer) all.push(PEER_NAME);
    wishes.set(name, { subject, hosts: all, isServer: true, isClient: true, days });
  }
  for (const user of users) {
    const subject = { commonName: user, organization: ORGANIZATION };
    wishes.set(`user-${user}`, { subject, hosts: [], isServer: false, isClient: true, days });
  }
  for (const [name, wish] of wishes) {
    writePair(filesOf(directory, name), await makeCertificate(wish, authority));
  }
  const member = readFileSync(filesOf(directory, 'member').certFile, 'utf8');
  return { directory, users, validTo: readCertificate(member).validTo };
}
