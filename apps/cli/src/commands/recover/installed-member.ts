/**
 * Finds the member that systemd or kubeadm starts on this host.
 *
 * Invariant: a file's existence selects no deployment. kubeadm's manifest may run Kubernetes' own etcd, and
 * the package that provides `conclavectl` installs a unit that may be unused.
 */
import * as path from 'node:path';
import { ACCESS_LOG_FLAGS } from '@conclave/access-log';
import { SYSTEMD_UNIT } from '@conclave/diagnostics';
import { FEED_FLAGS } from '@conclave/feed';
import { readNodeSettings } from '@conclave/node';
import { type Settings, defineFlags, parseYamlDocuments } from '@conclave/process';
import { SETTING_FILE_BYTES_MAX, readSettingFile } from '@conclave/sockets';
import {
  RequestFiles,
  findPreviousData,
  holdsEtcd,
  holdsMember,
  readRemainingFilesSync,
} from '@conclave/storage';
import { UsageError } from '../../shared/subcommand/errors.js';
import { type UnitSettings, readUnit } from './systemd-unit.js';

/** A recovery uses none of these, but the parser must accept them. */
export const OPTIONAL_FLAGS = [
  ['Optional features', defineFlags([...ACCESS_LOG_FLAGS, ...FEED_FLAGS])] as const,
];
const DOCTOR_TIMEOUT_MS = 2_000;

export interface InstalledMember extends UnitSettings {
  readonly type: 'systemd' | 'kubeadm';
  /** Where the configuration came from, for messages. */
  readonly source: string;
  readonly image?: string;
}

export interface HostFiles {
  readonly manifest: string | undefined;
  readonly hasUnit: boolean;
  readonly hasUnitRun: boolean;
}

/** What is known about the cluster that `doctor` checks. */
export interface ClusterIdentity {
  readonly clusterId: bigint | undefined;
  readonly members: readonly { readonly name: string; readonly peerURLs: readonly string[] }[];
  readonly backupUrl: string | undefined;
}

interface StaticPod {
  readonly spec?: {
    readonly containers?: readonly {
      readonly image?: string;
      readonly command?: readonly string[];
      readonly args?: readonly string[];
      readonly env?: readonly { readonly name: string; readonly value?: string }[];
    }[];
  };
}

/** kubeadm mounts the data and the certificates at their paths on the host. */
function podMember(file: string): InstalledMember {
  const { first } = parseYamlDocuments(readSettingFile(file).toString(), SETTING_FILE_BYTES_MAX);
  const pod = first.toJS() as StaticPod | null;
  const { image = '', command = [], args = [], env = [] } = pod?.spec?.containers?.[0] ?? {};
  if (command.length + args.length === 0)
    throw new Error(`${file} has no container with flags; add -- and the member's flags`);
  return {
    type: 'kubeadm',
    source: file,
    image,
    args: [...command.slice(1), ...args],
    environment: Object.fromEntries(env.map(({ name, value = '' }) => [name, value])),
    user: '',
    directory: '.',
    doubt: null,
  };
}

function unitMember(timeoutMs?: number): InstalledMember | null {
  const unit = readUnit(SYSTEMD_UNIT, timeoutMs);
  return unit && { ...unit, type: 'systemd', source: `the systemd unit ${SYSTEMD_UNIT}` };
}

/** Returns no settings if they are invalid. */
function settingsOf({ args, environment }: InstalledMember): Settings {
  const result = readNodeSettings(args, environment, OPTIONAL_FLAGS);
  return result.type === 'read' ? result.settings : new Map();
}

function dataDirOf(member: InstalledMember): string {
  const settings = settingsOf(member);
  return path.resolve(
    member.directory,
    settings.get('data-dir') || `${settings.get('name') ?? 'default'}.etcd`,
  );
}

function hasConclaveFiles(dataDir: string): boolean {
  return (
    holdsMember(dataDir) ||
    findPreviousData(dataDir) !== undefined ||
    new RequestFiles(dataDir).read() !== null
  );
}

/** Returns null if the store is unknown. After the loss of a disk, only the image can identify it. */
function storeOf(manifest: string): 'conclave' | 'etcd' | null {
  const pod = podMember(manifest);
  const dataDir = dataDirOf(pod);
  const hasConclaveImage = pod.image?.includes('conclave/');
  // The operator may have changed only the image.
  if (holdsEtcd(dataDir)) return hasConclaveImage ? null : 'etcd';
  return hasConclaveFiles(dataDir) || hasConclaveImage ? 'conclave' : null;
}

/** For `recover`. `declared` is `CONCLAVECTL_DEPLOYMENT`. Throws if the operator must choose. */
export function selectInstalledMember(
  declared: string | undefined,
  { manifest, hasUnitRun }: HostFiles,
): InstalledMember | null {
  if (declared === 'kubeadm') return manifest === undefined ? null : podMember(manifest);
  if (!declared && manifest !== undefined) {
    const store = unlessUnreadable(() => storeOf(manifest));
    if (store === 'conclave' && !hasUnitRun) return podMember(manifest);
    if (store === 'conclave' || (store === null && !hasUnitRun)) {
      throw new UsageError(
        `cannot determine whether ${manifest} or the systemd unit ${SYSTEMD_UNIT} starts the member to recover; set CONCLAVECTL_DEPLOYMENT to kubeadm or systemd, or add -- and the member's flags`,
      );
    }
  }
  const unit = unitMember();
  if (unit?.doubt && declared !== 'systemd' && !hasConclaveFiles(dataDirOf(unit))) {
    throw new UsageError(
      `cannot confirm the member's settings in ${unit.source}, because ${unit.doubt}, and ${dataDirOf(unit)} has no member; add -- and the member's flags, or set CONCLAVECTL_DEPLOYMENT=systemd if that is its data directory`,
    );
  }
  return unit;
}

/** For `doctor`. Returns null unless exactly one deployment starts a member of `cluster`. */
export function deploymentOf(
  cluster: ClusterIdentity,
  { manifest, hasUnit }: HostFiles,
): InstalledMember['type'] | null {
  const [first, second] = [
    manifest === undefined ? null : unlessUnreadable(() => podMember(manifest)),
    hasUnit ? unlessUnreadable(() => unitMember(DOCTOR_TIMEOUT_MS)) : null,
  ].filter((member) => member !== null && belongsTo(member, cluster));
  return first && !second ? first.type : null;
}

function belongsTo(
  member: InstalledMember,
  { clusterId, members, backupUrl }: ClusterIdentity,
): boolean {
  const identity = unlessUnreadable(() => readRemainingFilesSync(dataDirOf(member)).identity);
  if (identity && identity.clusterId === clusterId) return true;
  // The data may be lost, unreadable for this user, or from before a restore.
  const settings = settingsOf(member);
  if (backupUrl !== undefined && settings.get('backup-url') === backupUrl && !identity) return true;
  const urls = settings.get('initial-advertise-peer-urls')?.split(',') ?? [];
  return members.some(
    ({ name, peerURLs }) =>
      name === settings.get('name') && peerURLs.some((url) => urls.includes(url)),
  );
}

function unlessUnreadable<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
