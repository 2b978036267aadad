/** Finds the configuration of the member on this host, and parses it with the member's own parser. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { hostname } from 'node:os';
import * as path from 'node:path';
import { type NodeConfig, loadNodeConfig } from '@conclave/node';
import { withStackToken } from '@conclave/process';
import { findPreviousData } from '@conclave/storage';
import type { Environment } from '../../shared/command.js';
import { UsageError } from '../../shared/subcommand/errors.js';
import { findHostFiles, serviceCommands } from '../doctor/service-commands.js';
import { type InstalledMember, OPTIONAL_FLAGS, selectInstalledMember } from './installed-member.js';

/**
 * The Helm chart puts the container's arguments here, one on each line, with `%H` for the pod's
 * name. A copy from `kubectl debug` has another name, but the same host name.
 */
const FLAGS_VARIABLE = 'CONCLAVECTL_MEMBER_FLAGS';
const MEMBER_VARIABLE = /^(CONCLAVE|ETCD)_(DATA_DIR|CONFIG_FILE)$/;

/** The `source` of a configuration that the operator has typed. */
export const COMMAND_LINE_SOURCE = 'the flags after --';

export interface MemberConfig extends NodeConfig {
  /** Where the configuration came from, for messages. */
  readonly source: string;
  /** The service user, or empty if it is unknown. */
  readonly user: string;
  /** Set if the configuration is that of the unit or the manifest. */
  readonly deployment?: InstalledMember['type'];
}

/** `args` are the flags after `--`, or null without it. The result has an absolute data directory. */
export function readMemberConfig(
  args: readonly string[] | null,
  environment: Environment,
  files = findHostFiles(),
): MemberConfig {
  const listed = environment[FLAGS_VARIABLE]
    ?.replaceAll('%H', hostname())
    .split('\n')
    .filter(Boolean);
  if (args !== null) return parse(COMMAND_LINE_SOURCE, args, environment);
  if (listed !== undefined) return parse("the pod's configuration", listed, environment);
  if (Object.entries(environment).some(([name, value]) => value && MEMBER_VARIABLE.test(name))) {
    return parse('the environment', [], withStackToken(environment));
  }
  const installed = selectInstalledMember(environment['CONCLAVECTL_DEPLOYMENT'], files);
  if (installed === null) {
    const service = serviceCommands(environment);
    const action = service.type.startsWith('compose')
      ? `run this command in the member's container: ${service.inspect({ name: 'MEMBER' }, '...').split('  #')[0]}`
      : "run this command on the member's host or in its container, or add -- and the member's flags";
    throw new UsageError(`cannot find the member's configuration; ${action}`);
  }
  // Relative paths and the S3 credentials are the member's.
  if (fs.existsSync(installed.directory)) process.chdir(installed.directory);
  Object.assign(process.env, installed.environment);
  const config = parse(installed.source, installed.args, installed.environment);
  return { ...config, user: installed.user, deployment: installed.type };
}

function parse(source: string, args: readonly string[], environment: Environment): MemberConfig {
  const result = loadNodeConfig(args, environment, {
    flagGroups: OPTIONAL_FLAGS,
    read: () => ({}),
  });
  if (result.type !== 'run') {
    const problem = result.type === 'error' ? result.text : 'it does not start a member';
    throw new Error(`cannot use the member's configuration from ${source}: ${problem}`);
  }
  return { ...result.config, dataDir: path.resolve(result.config.dataDir), source, user: '' };
}

/**
 * If this process runs as root, it continues as the member's user. The member can then use the new files,
 * and root writes nothing in a directory that another user controls. If the caller is going to create
 * the data directory, this function first creates the part of it that only root can.
 */
export function becomeMemberUser({ dataDir, user }: MemberConfig, createsDirectory: boolean): void {
  const missing: string[] = [];
  let existing = dataDir;
  for (; !fs.existsSync(existing); existing = path.dirname(existing)) missing.unshift(existing);
  const parent = fs.statSync(existing);
  const isRoot = process.getuid?.() === 0;
  // A mount point can belong to root, while the member writes to it through its group.
  const data = [path.join(dataDir, 'member'), findPreviousData(dataDir) ?? ''].find((one) =>
    fs.existsSync(one),
  );
  const owner = parent.uid === 0 && data !== undefined ? fs.lstatSync(data) : parent;
  const { uid, gid, groups } =
    isRoot && user !== '' ? lookUpUser(user) : { ...owner, groups: [parent.gid] };
  const isOther = isRoot && uid !== 0;
  // systemd creates the unit's state directory only at the first start.
  if (createsDirectory && isOther && parent.uid === 0 && missing[0] !== undefined) {
    fs.mkdirSync(missing[0], { mode: 0o700 });
    fs.lchownSync(missing[0], uid, gid);
  }
  if (isOther) {
    process.setgroups?.([gid, ...groups]);
    process.setgid?.(gid);
    process.setuid?.(uid);
    // It may be private to root.
    delete process.env['TMPDIR'];
  }
}

function lookUpUser(user: string): { uid: number; gid: number; groups: number[] } {
  if (/^\d+$/.test(user)) return { uid: Number(user), gid: Number(user), groups: [] };
  const ids = (flag: string): number[] =>
    (spawnSync('id', [flag, user], { encoding: 'utf8' }).stdout?.match(/\d+/g) ?? []).map(Number);
  const [[uid], [gid = 0, ...groups]] = [ids('-u'), ids('-G')];
  if (uid === undefined) throw new Error(`the member's user ${user} does not exist`);
  return { uid, gid, groups };
}
