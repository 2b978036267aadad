/**
 * Stops a member whose `--root-password-file` has changed to a password that root does not have, because
 * the operator would believe that the old one is gone. The stored password is never overwritten.
 *
 * Only a change counts. `member/root-password` has a salted hash of the file at the last start, so an
 * unchanged file may differ from the stored password. A member without that record accepts any file: it is
 * new, restored or upgraded, and may otherwise be unable to start.
 */
import { randomBytes, scryptSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '@conclave/auth';
import { type Passwords, type Probe, decodeUtf8 } from '@conclave/base';
import type { Startup } from '@conclave/member';
import type { Plan } from '@conclave/recovery';
import type { ReplicaView } from '@conclave/replica';
import { withDirectoryNames } from '@conclave/storage';
import { writeFileDurablySync } from '@conclave/storage/files';
import type { NodeConfig } from '../config/node-config.js';

const FILE = 'root-password';
const FORMAT = 1;
const READ_TIMEOUT_MS = 10_000;

type Source = Pick<NodeConfig, 'rootPasswordFile'>;

export interface RootPasswordPorts {
  readonly replica: Pick<ReplicaView, 'machine' | 'linearizableRead' | 'after'>;
  readonly passwords: Passwords;
  readonly probe: Probe;
}

/** `directory` is `member` in the data directory. Rejects with an error for the operator. */
export async function checkRootPassword(
  password: string,
  source: Source,
  directory: string,
  ports: RootPasswordPorts,
): Promise<void> {
  const { probe } = ports;
  const recorded = compareWithRecord(password, directory);
  if (recorded === 'same') return;
  if (!(await isStored(password, ports))) {
    if (recorded === 'other') {
      // This member may have missed the `user passwd`.
      await catchUp(ports);
      if (!(await isStored(password, ports))) throw changedError(source);
    } else {
      probe.log(
        'warn',
        `root has another password than ${nameOf(source)}, which a restart never applies`,
        {
          advice: 'to replace the stored one, run `conclavectl user passwd root`',
        },
      );
    }
  }
  const salt = randomBytes(16).toString('base64');
  const text = JSON.stringify({ format: FORMAT, salt, hash: hashOf(password, salt) });
  try {
    writeFileDurablySync(join(directory, FILE), `${text}\n`);
  } catch (error) {
    // A member with a full disk must start, so that the operator can free space.
    probe.log('warn', 'cannot record the root password, so a later change may go unnoticed', {
      error: withDirectoryNames((error as Error).message),
    });
  }
}

const ADVICE =
  'set the new one with `conclavectl user passwd root`. If no member is running, first start them with the previous password, or without this setting';

/** For `--dry-run`. Rejects as a start would, but only warns if the member may have missed a `user passwd`. */
export async function previewRootPassword(
  password: string,
  config: Source & Pick<NodeConfig, 'dataDir'>,
  { auth, mayBeBehind }: Pick<Startup, 'auth' | 'mayBeBehind'>,
  passwords: Passwords,
): Promise<NonNullable<Plan['warnings']>> {
  const isChanged = compareWithRecord(password, join(config.dataDir, 'member')) === 'other';
  if (!isChanged || !auth?.rootHash.length || (await matches(password, auth.rootHash, passwords)))
    return [];
  if (!mayBeBehind) throw changedError(config);
  const message = `${nameOf(config)} has changed, so the member will refuse to start unless root has the new password`;
  return [{ message, advice: ADVICE }];
}

function changedError(source: Source): Error {
  return new Error(
    `${nameOf(source)} has changed, but root still has another password, which a restart never replaces; ${ADVICE}`,
  );
}

function matches(
  password: string,
  hash: Uint8Array | undefined,
  passwords: Passwords,
): Promise<boolean> {
  return new Promise((resolve) =>
    passwords.verify(password, hash ? decodeUtf8(hash) : '', (_, isMatch) => resolve(isMatch)),
  );
}

function nameOf({ rootPasswordFile }: Source): string {
  return rootPasswordFile === ''
    ? 'ETCD_ROOT_PASSWORD'
    : `--root-password-file ${rootPasswordFile}`;
}

function hashOf(password: string, salt: string): string {
  return scryptSync(password, salt, 32).toString('base64');
}

function compareWithRecord(password: string, directory: string): 'same' | 'other' | 'none' {
  try {
    const text = readFileSync(join(directory, FILE), 'utf8');
    const { format, salt, hash } = JSON.parse(text) as Record<string, unknown>;
    if (format !== FORMAT || typeof salt !== 'string' || typeof hash !== 'string') return 'none';
    return hashOf(password, salt) === hash ? 'same' : 'other';
  } catch {
    return 'none';
  }
}

/** Also true if root has no password, because there is then none to withdraw. */
function isStored(password: string, { replica, passwords }: RootPasswordPorts): Promise<boolean> {
  const hash = replica.machine.auth.user(ROOT)?.password;
  if (hash?.length === 0 || (hash === undefined && !replica.machine.auth.isLoading))
    return Promise.resolve(true);
  return matches(password, hash, passwords);
}

/** Waits for as long as the cluster has no quorum. */
async function catchUp({ replica, probe }: RootPasswordPorts): Promise<void> {
  for (let reported = ''; ;) {
    const error = await new Promise<string | null>((resolve) =>
      replica.linearizableRead(READ_TIMEOUT_MS, resolve),
    );
    if (error === null) return;
    if (error !== reported)
      probe.log('warn', 'waiting for a quorum, to check the changed root password', { error });
    reported = error;
    await new Promise<void>((resolve) => replica.after(250, resolve));
  }
}
