/**
 * The revocation list files of one Compose host. They are only ever merged, so an old directory does not
 * make a revoked certificate valid again (ADR 42).
 */
import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { createRevocationList, mergeRevocationLists, readRevocationList } from '@conclave/certs';
import { createAuthority, listIn } from '../certs/certificate-directory.js';
import { failureText } from '../../shared/subcommand/errors.js';
import { SERVER_UID, readIfExists, writeFor } from './files.js';

export async function serialsIn(lists: string): Promise<Set<string>> {
  const entries = lists === '' ? [] : await readRevocationList(lists);
  return new Set(entries.map(({ serial }) => serial));
}

/** Gives each of `targets` all revocations from `pki` and the other targets, and returns them. */
export async function installRevocations(
  pki: string,
  targets: readonly string[],
): Promise<Set<string>> {
  const texts: string[] = [];
  for (const file of new Set([pki, ...targets].map(listIn))) {
    const text = readIfExists(file);
    await serialsIn(text).catch((error) => {
      throw new Error(`${file} is damaged (${failureText(error)}); copy it again, or delete it`);
    });
    texts.push(text);
  }
  const merged = await mergeRevocationLists(texts);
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
