/**
 * A directory with its own CA and the certificates that it signed: one for all members, one for all
 * gateways, one for discovery services and one for each user. The certificates record their hosts
 * and users, so they can be renewed without further input.
 *
 *     ca.crt ca.key member.crt member.key gateway.crt ... discovery.crt ... user-root.crt ...
 *     revoked.crl, after the first revocation
 *     issued.jsonl, the serial numbers of user certificates that are elsewhere (issued-serials.ts)
 *     ca-next.pem and old-ca/, from a rotation of the CA (ca-rotation.ts)
 *
 * Only user certificates have a common name, so a server cannot authenticate as a user. Only member
 * and gateway certificates have the hostname `PEER_NAME`. Members require it on the peer port,
 * because that port grants full access and user certificates come from the same CA.
 */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import {
  type CertificatePair,
  type CertificateSpec,
  type PairFiles,
  type Revocation,
  createCa,
  createCertificate,
  createRevocationList,
  readCertificate,
  readRevocationList,
  writeFileAtomically,
  writePair,
} from '@conclave/certs';
import { PEER_NAME, readPemFile, readSettingFile } from '@conclave/sockets';
import { makeDirectoryDurablySync, removeDurablySync } from '@conclave/storage/files';
import { issuedSerials, recordSerial } from './issued-serials.js';

export interface CertificateOptions {
  readonly directory: string;
  /** Null keeps the hosts of the existing certificates. */
  readonly hosts: readonly string[] | null;
  readonly users: readonly string[];
  readonly days: number;
}

export interface IssuedCertificates {
  readonly directory: string;
  readonly users: readonly string[];
  readonly validTo: Date;
}

export class CertificateError extends Error {}

const CA_DAYS = 3_650;
const ORGANIZATION = 'conclave';
const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const USER = /^user-(.+)\.crt$/;
/** The server certificates, and whether each may connect to peer ports. */
export const SERVERS = { member: true, gateway: true, discovery: false } as const;
/** Added to every server certificate, for connections from the same machine. */
const LOCAL = ['localhost', '127.0.0.1', '::1'];

export function filesOf(directory: string, name: string): PairFiles {
  return { certFile: join(directory, `${name}.crt`), keyFile: join(directory, `${name}.key`) };
}

export function exportFileOf(directory: string, user: string): string {
  return join(directory, `user-${user}.p12`);
}

export type Server = keyof typeof SERVERS;
/** A flag's name and value. A boolean flag has no value. */
export type Setting = readonly [flag: string, value?: string];

export function isServer(name: string): name is Server {
  return Object.hasOwn(SERVERS, name);
}

/** Returns the settings with which a server uses its files, in groups that fit on a line. */
export function serverSettings(directory: string, server: Server): Setting[][] {
  const ca = filesOf(directory, 'ca').certFile;
  const { certFile, keyFile } = filesOf(directory, server);
  const pair = (prefix: string): Setting[] => [
    [`${prefix}cert-file`, certFile],
    [`${prefix}key-file`, keyFile],
  ];
  if (server === 'discovery') return [pair('')];
  const common: Setting[][] = [
    pair(''),
    [['client-cert-auth'], ['trusted-ca-file', ca]],
    pair('peer-'),
  ];
  const trust: Setting = ['peer-trusted-ca-file', ca];
  if (server === 'gateway') return [...common, [trust]];
  return [
    ...common,
    [['peer-client-cert-auth'], trust],
    [['peer-cert-allowed-hostname', PEER_NAME]],
  ];
}

export function revocationSettings(directory: string, server: Server): Setting[] {
  const kinds = { member: ['client', 'peer'], gateway: ['client'], discovery: [] }[server];
  return kinds.map((kind) => [`${kind}-crl-file`, listIn(directory)]);
}

/** `name` is the stem of the user's files, such as `user-root`. */
export function userSettings(directory: string, name: string): Setting[] {
  const { certFile, keyFile } = filesOf(directory, name);
  return [
    ['cacert', filesOf(directory, 'ca').certFile],
    ['cert', certFile],
    ['key', keyFile],
  ];
}

/** Returns an error message, or null if the host is valid in a certificate. */
export function validateHost(host: string): string | null {
  const isName = /^(\*\.)?[a-z\d_]([a-z\d_-]*[a-z\d_])?(\.[a-z\d_]([a-z\d_-]*[a-z\d_])?)*$/i;
  // Digits and dots that do not form an IP address are a typo.
  const isNumber = /^[\d.]+$/.test(host);
  return isIP(host) !== 0 || (isName.test(host) && !isNumber && host.length <= 253)
    ? null
    : `${host} is not a valid hostname or IP address; omit the scheme and port`;
}

/** Returns an error message, or null if the name is valid in a certificate and in a file name. */
export function validateUserName(name: string): string | null {
  // oxlint-disable-next-line no-control-regex -- these are what a file name must not have
  return /^[^/\\\x00-\x1f]{1,64}$/.test(name)
    ? null
    : `${JSON.stringify(name)} is not a valid user name; use 1 to 64 characters without slashes`;
}

/** Creates the CA and all certificates. Throws if the directory already has any. */
export async function initCertificates(options: CertificateOptions): Promise<IssuedCertificates> {
  const { directory } = options;
  makeDirectoryDurablySync(directory, 0o700);
  const found = readdirSync(directory).find((name) => /\.(crt|key)$/.test(name));
  if (found !== undefined) {
    const advice =
      'use another directory, or run `conclavectl certs renew` to reissue the certificates';
    throw new CertificateError(`${join(directory, found)} already exists; ${advice}`);
  }
  const ca = await createAuthority();
  writePair(filesOf(directory, 'ca'), ca);
  return sign(ca, options, options.hosts ?? []);
}

export function createAuthority(): Promise<CertificatePair> {
  return createCa({ commonName: 'conclave authority', organization: ORGANIZATION }, CA_DAYS);
}

/** Returns the certificates in ca.crt, in PEM format. */
export function casIn(directory: string): string[] {
  const file = filesOf(directory, 'ca').certFile;
  return existsSync(file) ? (readSettingFile(file).toString().match(CERTIFICATES) ?? []) : [];
}

/** Reissues the certificates with new keys and the existing CA, and adds `options.users`. */
export async function renewCertificates(
  options: CertificateOptions,
  isSelected?: (certFile: string) => boolean,
): Promise<IssuedCertificates> {
  const { directory } = options;
  const files = requireCa(directory, 'certificates');
  const existing = readdirSync(directory).flatMap((name) => USER.exec(name)?.[1] ?? []);
  const users = [...new Set([...existing, ...options.users])].sort();
  const hosts = options.hosts ?? hostsIn(filesOf(directory, 'member').certFile);
  return sign(readCa(files), { ...options, users }, hosts, isSelected);
}

/** Returns the files of the CA, which is needed to sign `what`. Throws if one is missing. */
export function requireCa(directory: string, what: string): PairFiles {
  const files = filesOf(directory, 'ca');
  const missing = [files.certFile, files.keyFile].find((file) => !existsSync(file));
  if (missing === undefined) return files;
  throw new CertificateError(`${missing} not found; the CA is required to sign ${what}`);
}

/** During a CA rotation the file has two certificates. Returns the one that matches the key. */
export function readCa({ certFile, keyFile }: PairFiles): CertificatePair {
  const all = readPemFile(certFile, 'certificate').toString();
  const key = readPemFile(keyFile, 'key').toString();
  const own = createPrivateKey(key);
  const certificate = (all.match(CERTIFICATES) ?? []).find((pem) => {
    return new X509Certificate(pem).checkPrivateKey(own);
  });
  if (certificate !== undefined) return { certificate, key };
  const advice = 'restore the matching CA certificate and key. Nothing was changed';
  throw new CertificateError(`${keyFile} does not match any certificate in ${certFile}; ${advice}`);
}

function hostsIn(file: string): readonly string[] {
  if (existsSync(file)) return readCertificate(readSettingFile(file).toString()).hosts;
  throw new CertificateError(`${file} not found, so the hostnames are unknown; pass --hosts`);
}

export function userSpec(user: string, days: number): CertificateSpec {
  const subject = { commonName: user, organization: ORGANIZATION };
  return { subject, hosts: [], isServer: false, isClient: true, days };
}

async function sign(
  ca: CertificatePair,
  { directory, users, days }: CertificateOptions,
  hosts: readonly string[],
  isSelected: (certFile: string) => boolean = () => true,
): Promise<IssuedCertificates> {
  const requests = new Map<string, CertificateSpec>();
  for (const [name, isPeer] of Object.entries(SERVERS)) {
    const subject = { commonName: '', organization: `${ORGANIZATION} ${name}` };
    const all = [...new Set([...hosts, ...LOCAL])].filter((host) => host !== PEER_NAME);
    if (isPeer) all.push(PEER_NAME);
    requests.set(name, { subject, hosts: all, isServer: true, isClient: true, days });
  }
  for (const user of users) requests.set(`user-${user}`, userSpec(user, days));
  for (const [name, request] of requests) {
    const files = filesOf(directory, name);
    if (!isSelected(files.certFile)) continue;
    if (!request.isServer) recordReplaced(directory, request.subject.commonName, files.certFile);
    writePair(files, await createCertificate(request, ca));
  }
  const member = readSettingFile(filesOf(directory, 'member').certFile).toString();
  return { directory, users, validTo: readCertificate(member).validTo };
}

function recordReplaced(directory: string, user: string, file: string): void {
  let replaced: X509Certificate;
  try {
    replaced = certificateIn(file);
  } catch {
    // The user is new, or the renewal repairs a damaged file.
    return;
  }
  const serial = replaced.serialNumber.toLowerCase();
  recordSerial(directory, { user, serial, untilMs: Date.parse(replaced.validTo) });
}

// `certs revoke`: maintains the certificate revocation list in the certificate directory. Members
// and gateways look up serial numbers in it, and reload it when it changes.

export interface RevocationOptions {
  readonly directory: string;
  /** User names, or paths of certificates that are no longer in the directory. */
  readonly names: readonly string[];
  readonly days: number;
}

/** The revocation list's path and its total number of entries. */
export interface RevocationSummary {
  readonly file: string;
  readonly count: number;
}

export interface RevocationPlan {
  /** The entries of the directory's list, and the new ones. */
  readonly entries: readonly Revocation[];
  /** The names that are not certificate files. */
  readonly users: string[];
  /** One of the files is a certificate that a server could use. */
  readonly hasServer: boolean;
}

/** Changes nothing. `isUser` is called for a name that the directory does not know. */
export async function planRevocation(
  { directory, names }: RevocationOptions,
  isUser?: (name: string) => Promise<boolean>,
  revokedElsewhere: readonly string[] = [],
): Promise<RevocationPlan> {
  const all = new Map((await revocationsIn(directory)).map((one) => [one.serial, one]));
  const since = new Date();
  const before = new Set([...all.keys(), ...revokedElsewhere]);
  const users: string[] = [];
  for (const name of names) {
    const serials = issuedSerials(directory, name, before);
    if (existsSync(filesOf(directory, `user-${name}`).certFile))
      serials.push(serialOf(directory, name));
    const isFile = statSync(name, { throwIfNoEntry: false })?.isFile() === true;
    if (serials.length > 0 || (!isFile && (await isUser?.(name)))) users.push(name);
    else serials.push(serialOf(directory, name));
    for (const serial of serials) if (!all.has(serial)) all.set(serial, { serial, since });
  }
  const hasServer = names.some(
    (name) => !users.includes(name) && certificateIn(name).subjectAltName !== undefined,
  );
  return { entries: [...all.values()], users, hasServer };
}

export async function writeRevocations(
  { directory, days }: RevocationOptions,
  { entries }: RevocationPlan,
): Promise<RevocationSummary> {
  await write(directory, entries, readCa(filesOf(directory, 'ca')), days);
  return { file: listIn(directory), count: entries.length };
}

/** The users stay on record, so that the command can be repeated. `certs renew --users` issues new files. */
export function deleteUserFiles(directory: string, users: readonly string[]): void {
  for (const user of users) {
    const { certFile, keyFile } = filesOf(directory, `user-${user}`);
    recordReplaced(directory, user, certFile);
    for (const file of [certFile, keyFile, exportFileOf(directory, user)]) removeDurablySync(file);
  }
}

/** Revokes without a cluster. */
export async function revokeCertificates(options: RevocationOptions): Promise<RevocationSummary> {
  requireCa(options.directory, 'the revocation list');
  const plan = await planRevocation(options);
  const summary = await writeRevocations(options, plan);
  deleteUserFiles(options.directory, plan.users);
  return summary;
}

/** Signs the revocation list again, if there is one. */
export async function renewRevocations(directory: string, days: number): Promise<void> {
  if (!existsSync(listIn(directory))) return;
  const ca = readCa(filesOf(directory, 'ca'));
  await write(directory, await revocationsIn(directory), ca, days);
}

export function listIn(directory: string): string {
  return join(directory, 'revoked.crl');
}

async function revocationsIn(directory: string): Promise<readonly Revocation[]> {
  const file = listIn(directory);
  if (!existsSync(file)) return [];
  try {
    return await readRevocationList(readSettingFile(file).toString());
  } catch (error) {
    const advice = 'restore the revocation list that the members use';
    throw new CertificateError(`${file}: ${(error as Error).message}; ${advice}`);
  }
}

async function write(
  directory: string,
  revoked: readonly Revocation[],
  ca: CertificatePair,
  days: number,
): Promise<void> {
  writeFileAtomically(listIn(directory), await createRevocationList(revoked, ca, days));
}

function serialOf(directory: string, name: string): string {
  const own = filesOf(directory, `user-${name}`).certFile;
  const file = existsSync(own) ? own : name;
  if (!existsSync(file)) {
    const advice = `check the name, or pass the path of a certificate file. If another host has issued it, run this command there, or first record the user here with \`conclavectl certs renew ${directory} --users ${name}\``;
    throw new CertificateError(`${name} has no certificate in ${directory}; ${advice}`);
  }
  const certificate = certificateIn(file);
  const isOurs = casIn(directory).some((pem) => certificate.checkIssued(new X509Certificate(pem)));
  if (!isOurs) throw new CertificateError(`${file} was not issued by the CA in ${directory}`);
  for (const server of Object.keys(SERVERS)) {
    const used = filesOf(directory, server).certFile;
    if (!existsSync(used) || certificateIn(used).serialNumber !== certificate.serialNumber)
      continue;
    const advice =
      'copy it, run `conclavectl certs renew`, deploy the new certificate, then revoke the copy';
    throw new CertificateError(`${file} is the current ${server} certificate; ${advice}`);
  }
  return certificate.serialNumber.toLowerCase();
}

function certificateIn(file: string): X509Certificate {
  try {
    return new X509Certificate(readSettingFile(file));
  } catch (error) {
    throw new CertificateError(`${file}: ${(error as Error).message}`);
  }
}
