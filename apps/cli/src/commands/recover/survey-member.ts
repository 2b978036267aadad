/** Finds the copies of the data as the member would: with its peer certificate, peers and backup. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { NO_PROBE } from '@conclave/base';
import { findMembers } from '@conclave/discovery/node';
import type { InitialMember } from '@conclave/node';
import {
  type MemberCopy,
  type RecoveryContext,
  type SeenData,
  type Survey,
  createdWith,
  isPeerOf,
  quorumState,
  readJoinRecord,
  sharesUrl,
} from '@conclave/recovery';
import { Tls } from '@conclave/sockets';
import {
  checkDataDirectory,
  findPreviousData,
  lockHolder,
  readMemberLayout,
  readRemainingFilesSync,
} from '@conclave/storage';
import { failureText } from '../../shared/subcommand/errors.js';
import { Deadline, within } from '../doctor/deadline.js';
import { findCopies } from '../doctor/find-copies.js';
import {
  NO_COPIES,
  type StoredCopies,
  readBackup,
  readDirectories,
} from '../doctor/stored-copies.js';
import type { MemberConfig } from './member-config.js';

const TIMEOUT_MS = 5_000;
const ELECTION_POLLS = 8;
const ELECTION_POLL_MS = 500;

export interface MemberSurvey {
  readonly survey: Survey;
  readonly own: RecoveryContext['own'];
  readonly seen: SeenData | null;
  /** The label of the restore point from which this member's cluster started, if any. */
  readonly createdWith: string | undefined;
  /** The members that the configuration or its discovery service lists. */
  readonly configured: readonly InitialMember[];
}

export async function surveyMember(config: MemberConfig): Promise<MemberSurvey> {
  const { dataDir, name, advertisePeerURLs, backupUrl, backupKeyFile } = config;
  checkDataDirectory(dataDir);
  const isEmpty = hasNoData(config);
  const saved = findSavedData(config);
  const notes = saved === null ? [] : [`${name} has no data; its previous data is in ${saved}`];
  const [directory, configured] = await Promise.all([
    isEmpty ? NO_COPIES : readDirectories([dataDir], config.walDir),
    listMembers(config).catch((error: unknown) => {
      notes.push(`discovery failed: ${failureText(error)}`);
      return [];
    }),
  ]);
  const [copy] = directory.copies.filter((one) => one.type !== 'archive');
  const listed = [...configured, ...(copy?.members ?? [])].flatMap(({ peerURLs }) => peerURLs);
  const archive = backupUrl === '' ? null : { url: backupUrl, keyFile: backupKeyFile || null };
  // The members are queried last, so that a slow backup neither uses up their time nor outdates their state.
  const backup = Promise.resolve(await readBackup(archive, new Deadline(TIMEOUT_MS).leftMs));
  const deadline = new Deadline(TIMEOUT_MS);
  const timeouts = { commandTimeoutMs: TIMEOUT_MS, dialTimeoutMs: TIMEOUT_MS, deadline };
  const connection = { ...timeouts, endpoints: [], tls: peerTls(config), login: null };
  const sources = {
    connection,
    peerConnection: connection,
    peerURLs: [...new Set([...advertisePeerURLs, ...listed])],
    dataDirs: [dataDir],
    archive,
    expectsStopped: true,
    peerTlsFlags: '--peer-trusted-ca-file, --peer-cert-file and --peer-key-file',
  };
  const stored: StoredCopies = { ...directory, notes: [...directory.notes, ...notes] };
  const survey = await afterElection(name, () => findCopies(sources, [], stored, backup));
  const own = copy ?? (isEmpty ? 'empty' : 'unreadable');
  checkOwnDirectory(config, survey, own);
  const isFixed = copy !== undefined && !mayHaveLeader(name, copy, survey);
  const last = isFixed ? { index: copy.lastIndex, term: copy.lastTerm } : null;
  const join = path.join(dataDir, 'member', 'join');
  const record = readJoinRecord({
    read: () => (fs.existsSync(join) ? fs.readFileSync(join) : null),
  });
  return {
    survey,
    own,
    seen: isEmpty ? null : { incarnation: copy?.incarnation ?? incarnationOf(dataDir), last },
    createdWith: copy && createdWith(record),
    configured,
  };
}

/**
 * Whether the member's log may still be growing. If the member has not responded, its peers decide: in a
 * copy of its pod or container, its DNS name refers to the copy, although the member itself is running.
 */
export function mayHaveLeader(
  name: string,
  directory: MemberCopy,
  { copies }: Pick<Survey, 'copies'>,
): boolean {
  const running = copies.flatMap((one) => (one.type === 'running' ? one : []));
  const own = running.filter((one) => one.name === name);
  // A forced member accepts its own writes. Its former peers may still list it, but it does not list them.
  const peers = running.filter((one) => isPeerOf(one, directory) && isPeerOf(directory, one));
  return (own.length > 0 ? own : peers).some(({ hasLeader }) => hasLeader);
}

/**
 * Repeats a survey that may have coincided with an election. Without a new leader, the first result is
 * returned, because later ones have less time and can miss members.
 */
export async function afterElection<S extends Pick<Survey, 'copies'>>(
  name: string,
  survey: () => Promise<S>,
  pollMs = ELECTION_POLL_MS,
): Promise<S> {
  const first = await survey();
  if (quorumState(first, name) !== 'electing') return first;
  for (let polls = 0; polls < ELECTION_POLLS; polls++) {
    await pause(pollMs);
    const later = await survey();
    if (quorumState(later, name) === 'serving') return later;
  }
  return first;
}

/** Throws if a running member shows that `--data-dir` and `--name` belong to different members. */
export function checkOwnDirectory(
  { name, dataDir }: Pick<MemberConfig, 'name' | 'dataDir'>,
  { copies }: Pick<Survey, 'copies'>,
  own: RecoveryContext['own'],
): void {
  for (const one of copies) {
    if (one.type !== 'running' || one.dataDir === '') continue;
    const isSamePath = one.dataDir === dataDir;
    const advice = "use the member's own --name and --data-dir";
    if (own === 'empty' && one.name === name && !isSamePath) {
      throw new Error(`${dataDir} is empty, but ${name} is running on ${one.dataDir}; ${advice}`);
    }
    // Hosts can have the same path, and a cloned one has the same member ID, so the lock decides.
    const isOther = typeof own !== 'string' && one.name !== name && one.memberId === own.memberId;
    if (isOther && lockHolder(path.join(dataDir, 'member')) !== null) {
      throw new Error(`${dataDir} is in use by ${one.label}, not ${name}; ${advice}`);
    }
  }
}

/** If the member has no data, returns the directory to which a recovery last moved or copied it. */
export function findSavedData(config: MemberConfig): string | null {
  if (!fs.existsSync(config.dataDir) || !hasNoData(config)) return null;
  return findPreviousData(config.dataDir) ?? null;
}

/** Returns the members other than the one that `config` describes. */
export function otherMembers(
  members: readonly InitialMember[],
  config: MemberConfig,
): InitialMember[] {
  return members
    .filter((one) => one.name !== config.name && !sharesUrl(one.peerURLs, config.advertisePeerURLs))
    .map(({ name, peerURLs }) => ({ name, peerURLs }));
}

function hasNoData({ dataDir, walDir }: MemberConfig): boolean {
  // A directory that this user may not read looks like one that does not exist.
  for (const directory of [dataDir, path.join(dataDir, 'member')]) {
    if (fs.statSync(directory, { throwIfNoEntry: false })) fs.readdirSync(directory);
  }
  try {
    return readMemberLayout(dataDir, walDir && path.resolve(walDir)) === null;
  } catch {
    return false;
  }
}

export function incarnationOf(dataDir: string): bigint {
  return readRemainingFilesSync(dataDir).identity?.incarnation ?? 0n;
}

async function listMembers(config: MemberConfig): Promise<readonly InitialMember[]> {
  const { bootstrap } = config;
  if (bootstrap.type === 'static') return config.initialCluster;
  const source = findMembers(config, bootstrap, NO_PROBE, true);
  const late = (): Error => new Error('the request timed out');
  const resolved = within(TIMEOUT_MS, () => source.resolve(), late);
  return (await resolved.finally(() => source.close())).members;
}

function peerTls({
  peerTls: files,
  peerTlsAnyServer: anyServer,
  bootstrap,
}: MemberConfig): Tls | null {
  // A self-signed certificate is created only at the first start.
  if (files === null || (anyServer && !fs.existsSync(files.certFile))) return null;
  return new Tls(files, {
    anyServer,
    srvDomain: bootstrap.type === 'srv' ? bootstrap.domain : null,
  });
}
