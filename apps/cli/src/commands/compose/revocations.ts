/**
 * The revocation list of a Compose deployment. Its copies are only ever merged, so neither an old
 * directory nor a restored backup makes a revoked certificate valid again (ADR 42).
 */
import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  createRevocationList,
  mergeRevocationLists,
  readRevocationList,
  signedRevocationLists,
} from '@conclave/certs';
import { KvService } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import {
  casIn,
  createAuthority,
  filesOf,
  listIn,
  readCa,
  renewRevocations,
} from '../certs/certificate-directory.js';
import { failureText } from '../../shared/subcommand/errors.js';
import { SERVER_UID, readIfExists, writeFor } from './files.js';
import { DAYS, holdsCaKey } from './issue.js';

/** Exists only after the first revocation. Anything in it that the CA has not signed is ignored. */
const KEY = encodeUtf8('_conclave/revoked-certificates');

export async function serialsIn(lists: string): Promise<Set<string>> {
  const entries = lists === '' ? [] : await readRevocationList(lists);
  return new Set(entries.map(({ serial }) => serial));
}

/** Returns the file in which `access` leaves the cluster's list for `renewal`, which has no network. */
export function receivedListIn(state: string): string {
  return join(state, 'cluster.crl');
}

/**
 * Gives each of `targets` all revocations from `pki`, the cluster and the other targets, and returns them.
 */
export async function installRevocations(
  pki: string,
  targets: readonly string[],
  received = '',
): Promise<Set<string>> {
  const texts: string[] = [];
  for (const file of new Set([pki, ...targets].map(listIn))) {
    const text = readIfExists(file);
    await serialsIn(text).catch((error) => {
      throw new Error(`${file} is damaged (${failureText(error)}); copy it again, or delete it`);
    });
    texts.push(text);
  }
  const merged = await mergeRevocationLists([
    ...texts,
    await signedRevocationLists(received, casIn(pki)),
  ]);
  const revoked = await serialsIn(merged);
  for (const file of targets.map(listIn)) {
    const isPki = file === listIn(pki);
    if (merged === '' ? isPki || existsSync(file) : readIfExists(file) === merged) continue;
    // A server needs the file at its start, and does not check its signature.
    const text = merged || (await createRevocationList([], await createAuthority(), 1));
    writeFor(isPki ? statSync(dirname(file)).uid : SERVER_UID, file, text, 0o644);
  }
  return revoked;
}

/** During a rotation, the new CA must sign the list, or other hosts would ignore it afterward. */
export async function signWithCurrentCa(pki: string): Promise<boolean> {
  const list = readIfExists(listIn(pki));
  if (list === '' || !holdsCaKey(pki)) return false;
  const signed = await signedRevocationLists(list, [readCa(filesOf(pki, 'ca')).certificate]);
  if (signed !== list) await renewRevocations(pki, DAYS);
  return signed !== list;
}

/** Needs no quorum. */
export async function fetchRevocations(
  endpoints: Pick<Endpoints, 'request'>,
  pki: string,
): Promise<string> {
  const [stored] = (await endpoints.request(KvService.range, { key: KEY, serializable: true })).kvs;
  return stored === undefined ? '' : signedRevocationLists(decodeUtf8(stored.value), casIn(pki));
}

/**
 * If two hosts publish at the same time, the one whose list was overwritten publishes again in its next
 * round.
 */
export async function exchangeRevocations(
  endpoints: Pick<Endpoints, 'request'>,
  pki: string,
  state: string,
): Promise<void> {
  const received = await fetchRevocations(endpoints, pki);
  const file = receivedListIn(state);
  if (received !== readIfExists(file)) writeFor(SERVER_UID, file, received, 0o644);
  const own = await signedRevocationLists(readIfExists(listIn(pki)), casIn(pki));
  const merged = await mergeRevocationLists([received, own]);
  if ((await serialsIn(merged)).size === (await serialsIn(received)).size) return;
  await endpoints.request(KvService.put, { key: KEY, value: encodeUtf8(merged) });
}
