/**
 * The host's certificate store, found where Go finds it. Node.js ignores it by default, and has its
 * own CAs. The store is read once, when a connection without a CA file first needs it.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';

import { readSettingFile } from '../setting-file.js';
import type { Certificate } from '../x509/certificate.js';
import { encodePem, pemBlocks } from '../x509/der.js';
import { parseAnchors } from '../x509/verify-chain.js';

/** The bundles of the Linux distributions. Only the first that exists is used. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const DIRECTORIES = ['/etc/ssl/certs', '/etc/pki/tls/certs'];

/** Null until a program enables the store. An application that uses the SDK keeps Node's rules. */
let loadAnchors: (() => readonly Certificate[]) | null = null;
let loadRotated: (() => readonly Certificate[]) | null = null;

/** Makes all connections of this process that have no CA file trust the host's store. */
export function trustHostStore(env: NodeJS.ProcessEnv = process.env): void {
  let anchors: readonly Certificate[] | undefined;
  loadAnchors = () => (anchors ??= parseAnchors(readHostStore(env)));
  const extra = env['NODE_EXTRA_CA_CERTS'];
  const initial = extra ? readText(extra) : '';
  loadRotated = () => {
    const text = extra ? readText(extra) : '';
    return text === initial ? [] : parseAnchors([text]);
  };
}

/**
 * Returns the CAs of `NODE_EXTRA_CA_CERTS` if that file has changed. Node.js reads it only once, so a CA
 * rotation would cut a running server off from its discovery service.
 */
export function rotatedAnchors(): readonly Certificate[] {
  return loadRotated?.() ?? [];
}

/** Returns no anchors if the host has no store, or if `trustHostStore` was not called. */
export function hostAnchors(): readonly Certificate[] {
  return loadAnchors?.() ?? [];
}

/**
 * Returns the `ca` option for a library that opens its own connections: the host's CAs and Node's.
 * Returns undefined if the host has no store.
 */
export function defaultCertificates(env: NodeJS.ProcessEnv = process.env): string[] | undefined {
  const host = readHostStore(env);
  return host.length === 0 ? undefined : distinctPems([...host, ...rootCertificates]);
}

/** If there is a store, the result also has the certificates of `NODE_EXTRA_CA_CERTS`. */
function readHostStore(env: NodeJS.ProcessEnv): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories, NODE_EXTRA_CA_CERTS: extra = '' } = env;
  // macOS and Windows do not keep their stores in files.
  if (process.platform === 'darwin' || process.platform === 'win32') return [];
  const bundle = (file ? [file] : BUNDLES).map(readText).find((text) => text !== '') ?? '';
  const files = (directories ? directories.split(':') : DIRECTORIES).flatMap(listDirectory);
  const store = distinctPems([bundle, ...files.map(readText)]);
  return store.length === 0 ? [] : [...store, readText(extra)];
}

/** Omits `TRUSTED CERTIFICATE` blocks, in which some distributions also list distrusted CAs. */
function distinctPems(texts: readonly string[]): string[] {
  const blocks = [...new Set(texts)].flatMap((text) => pemBlocks(text, 'CERTIFICATE'));
  return [...new Set(blocks.map((der) => encodePem('CERTIFICATE', der)))];
}

function listDirectory(directory: string): string[] {
  try {
    return readdirSync(directory).map((name) => join(directory, name));
  } catch {
    return [];
  }
}

/** Returns '' unless `path` is a readable regular file. */
function readText(path: string): string {
  try {
    return statSync(path).isFile() ? readSettingFile(path).toString('latin1') : '';
  } catch {
    return '';
  }
}
