/**
 * The differences between etcd releases in whether a committed entry takes effect.
 *
 * A data directory records only the cluster version (major and minor), but most of these rules were
 * changed in patch releases.
 */

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';

export interface EtcdRelease {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
}

/** The first patch release of etcd 3.4, 3.5, 3.6, 3.7 and 3.8 that has each rule. */
const FIRST_PATCH = {
  /** Changes to users and roles advance the consistent index, so they are never replayed twice. */
  indexesAuthChanges: [8, 0, 0, 0, 0],
  /** A permission with an empty key or an empty range is rejected. */
  validatesPermissions: [25, 8, 0, 0, 0],
  /** An administrator may revoke any lease, even with an outdated auth revision. */
  exemptsAdminFromLeaseCheck: [27, 10, 0, 0, 0],
  /** The operations of a nested transaction need permissions. */
  checksNestedTxns: [42, 28, 9, 0, 0],
  /** A put in a transaction needs permissions for `prev_kv` and for the other keys of its lease. */
  checksTxnPutOptions: [44, 30, 11, 0, 0],
  /** NOSPACE rejects a put in a nested transaction. */
  capsNestedPuts: [Infinity, 33, 14, 1, 0],
  /** Permissions are still checked after an alarm is raised. Without this, only a restart restores them. */
  checksAuthUnderAlarm: [Infinity, 36, 0, 0, 0],
  /** All active alarms are enforced, not only the one that was raised last. */
  combinesAlarms: [Infinity, Infinity, 0, 0, 0],
  /** Every member validates the range operations of a transaction, not only the one that proposed it. */
  validatesRangesEverywhere: [Infinity, Infinity, Infinity, 0, 0],
} as const;

const OLDEST_MINOR = 4;
const NEWEST_MINOR = 8;

type Rule = keyof typeof FIRST_PATCH;
export type ApplyRules = Readonly<Record<Rule, boolean>>;

/** Accepts `3.5.21` and `v3.5.21`, with any suffix after a hyphen or plus sign. */
export function parseRelease(text: string): EtcdRelease | null {
  const match = /^v?(\d{1,3})\.(\d{1,3})\.(\d{1,4})(?:[-+].*)?$/.exec(text);
  if (match === null) return null;
  return { major: Number(match[1]), minor: Number(match[2]), patch: Number(match[3]) };
}

export function formatRelease({ major, minor, patch }: EtcdRelease): string {
  return `${major}.${minor}.${patch}`;
}

export function isSameMinor(a: EtcdRelease, b: EtcdRelease): boolean {
  return a.major === b.major && a.minor === b.minor;
}

export function hasKnownRules({ major, minor }: EtcdRelease): boolean {
  return major === 3 && minor >= OLDEST_MINOR && minor <= NEWEST_MINOR;
}

export function rulesOf({ minor, patch }: EtcdRelease): ApplyRules {
  const rules = Object.entries(FIRST_PATCH).map(([rule, first]) => [
    rule,
    patch >= (first[minor - OLDEST_MINOR] as number),
  ]);
  return Object.fromEntries(rules) as ApplyRules;
}

/** The releases in which a rule changed, for one minor version or, if it is unknown, for all. */
export function distinctReleases(version: EtcdRelease | null): readonly EtcdRelease[] {
  const releases: EtcdRelease[] = [];
  for (let minor = OLDEST_MINOR; minor <= NEWEST_MINOR; minor++) {
    if (version !== null && hasKnownRules(version) && version.minor !== minor) continue;
    const changes = Object.values(FIRST_PATCH).map(
      (first) => first[minor - OLDEST_MINOR] as number,
    );
    const patches = [...new Set([0, ...changes.filter(Number.isFinite)])].sort((a, b) => a - b);
    releases.push(...patches.map((patch) => ({ major: 3, minor, patch })));
  }
  return releases;
}

// Finds the patch release that wrote a data directory from the etcd binary on this machine.

const VERSION_TIMEOUT_MS = 10_000;

export interface InstalledEtcd {
  readonly file: string;
  readonly release: EtcdRelease;
}

/**
 * Returns the first `etcd` in `searchPath`. Returns null if there is none, or if it was installed after
 * `lastWriteMs` and so cannot have written the directory.
 */
export function findInstalledEtcd(searchPath: string, lastWriteMs: number): InstalledEtcd | null {
  const file = searchPath
    .split(path.delimiter)
    .filter((directory) => path.isAbsolute(directory))
    .map((directory) => path.join(directory, 'etcd'))
    .find((candidate) => fs.existsSync(candidate));
  if (file === undefined) return null;
  // Package managers preserve mtime, so only ctime shows when the binary or a link to it was replaced.
  if (Math.max(fs.statSync(file).ctimeMs, fs.lstatSync(file).ctimeMs) > lastWriteMs) return null;
  // etcd exits with an error if an ETCD_* variable is invalid, so it gets no environment.
  const options = { encoding: 'utf8', timeout: VERSION_TIMEOUT_MS, env: {} } as const;
  const { status, stdout } = spawnSync(file, ['--version'], options);
  // conclave-node also prints an etcd version, but no Go version.
  if (status !== 0 || !/^Go Version:/m.test(stdout)) return null;
  const release = parseRelease(/^etcd Version: (\S+)/m.exec(stdout)?.[1] ?? '');
  return release === null ? null : { file, release };
}
