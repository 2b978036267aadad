/**
 * Reconstructs etcd's v2 keys. etcd holds them in memory, so they come from the latest
 * `member/snap/*.snap` file and the WAL entries after it.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { EMPTY_BYTES, type Index, crc32c, decodeUtf8 } from '@conclave/base';
import { V2Store, applyEtcdRequest, readEtcdStore } from '@conclave/v2-service';
import { DecodeError, EtcdSnapFile, EtcdSnapshot, V2Request } from '@conclave/wire';
import { EtcdEntryType, changesMembers, isV2 } from '../etcd-files/logged-request.js';
import type { EtcdWal } from '../etcd-files/wal.js';

const VERSION_KEY = '/0/version';
const SNAP_NAME = /^[0-9a-f]{16}-[0-9a-f]{16}\.snap$/;

/** The contents of a `.snap` file. */
export interface EtcdRaftSnapshot {
  readonly file: string;
  readonly index: Index;
  readonly voters: readonly bigint[];
  /** The v2 store as JSON. Empty for etcd releases without v2 keys. */
  readonly store: Uint8Array;
}

/** Returns the latest intact snapshot that the WAL continues from, or null. */
export function latestRaftSnapshot(snap: string, wal: EtcdWal): EtcdRaftSnapshot | null {
  if (!fs.existsSync(snap)) return null;
  // File names consist of the term and the index, so they sort by age.
  const names = fs.readdirSync(snap).filter((name) => SNAP_NAME.test(name));
  for (const name of names.sort().reverse()) {
    const saved = readRaftSnapshot(path.join(snap, name));
    const isReached =
      saved !== null && saved.index <= Math.max(wal.commit, wal.snapshot?.index ?? 0);
    if (isReached && (wal.first <= saved.index + 1 || wal.last <= saved.index)) return saved;
  }
  return null;
}

/** Returns null if there have never been any v2 keys. */
export function readV2Keys(
  saved: EtcdRaftSnapshot | null,
  wal: EtcdWal,
  committed: Index,
): V2Store | null {
  // The start of the WAL was purged and there is no snapshot, so this etcd has no v2 keys.
  if (saved === null && wal.first > 1) return null;
  if (saved !== null && saved.store.length === 0) return null;
  const store = saved === null ? new V2Store() : readEtcdStore(decodeUtf8(saved.store));
  if (typeof store === 'string') throw new Error(`cannot use ${saved?.file}: ${store}`);
  for (let index = (saved?.index ?? 0) + 1; index <= Math.min(committed, wal.last); index++) {
    const { type, data } = wal.entry(index);
    if (type === EtcdEntryType.NORMAL && isV2(data)) {
      applyEtcdRequest(store, V2Request.decode(data));
    } else if (type === EtcdEntryType.CONF_CHANGE || changesMembers(data)) {
      // etcd stores members as v2 keys, so these entries advance the v2 index.
      store.skipTo(store.index + 1);
    }
  }
  const hasKeys = (store.tree.root.children?.size ?? 0) > 0;
  const hadKeys = store.window.events.next().done !== true;
  return hasKeys || hadKeys ? store : null;
}

/** Returns the cluster version, or '' before etcd 2.1. */
export function clusterVersion(
  saved: EtcdRaftSnapshot | null,
  wal: EtcdWal,
  committed: Index,
): string {
  for (let index = committed; index > (saved?.index ?? wal.first - 1); index--) {
    const { type, data } = wal.entry(index);
    const version = type === EtcdEntryType.NORMAL && isV2(data) ? versionSetBy(data) : null;
    if (version !== null) return version;
  }
  const text = decodeUtf8(saved?.store ?? EMPTY_BYTES);
  return /"Path":"\/0\/version"[^{}]*"Value":"([^"]*)"/.exec(text)?.[1] ?? '';
}

/** The cluster version that a v2 request sets; null for any other v2 request. */
export function versionSetBy(data: Uint8Array): string | null {
  const { path: key, val } = V2Request.decode(data);
  return key === VERSION_KEY ? val : null;
}

function readRaftSnapshot(file: string): EtcdRaftSnapshot | null {
  try {
    const { crc, data } = EtcdSnapFile.decode(fs.readFileSync(file));
    if (data.length === 0 || crc32c(data) !== crc) return null;
    const { data: store, metadata } = EtcdSnapshot.decode(data);
    const voters = metadata?.confState?.voters ?? [];
    return { file, index: metadata?.index ?? 0, voters, store };
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
