/**
 * The scenario that every deployment must pass: grant access, use it, withdraw it by each documented
 * method, and then disturb the deployment. No withdrawn credential may work again.
 */
import * as assert from 'node:assert/strict';
import { Client } from '@conclave/sdk';
import { KvService } from '@conclave/wire';

/** A file for `conclavectl apply`. */
export interface AccessFile {
  readonly roles: object;
  readonly users: object;
}

export interface Login {
  /** The user whose certificate the client presents. */
  readonly certificate: string;
  readonly user?: { readonly name: string; readonly password: string };
}

export interface Disturbance {
  /** Resolves when the deployment serves again, and has done all that it does at a start. */
  run(): Promise<unknown>;
  /** The manual says that this step applies the latest declaration, which undoes changes made by hand. */
  readonly redeclares?: boolean;
}

/** Each method does what the deployment's guide says, and resolves when the change is in effect. */
export interface AccessDeployment {
  /** Applies the file with `--prune`. It may refer to `PASSWORD_FILES`. */
  declare(file: AccessFile): Promise<unknown>;
  /** Returns to the previous declaration, if the deployment has a command for that. */
  undoDeclare?(): Promise<unknown>;
  /** Runs a command as root, and rejects if it fails. */
  conclavectl(...args: string[]): Promise<unknown>;
  /** Obtains the users' certificates, and keeps copies for `get`. */
  issue(users: readonly string[]): Promise<unknown>;
  revoke?(user: string): Promise<unknown>;
  /** Reads the key on a new connection to each server. Returns the values, or else the error messages. */
  get(key: string, login: Login): Promise<readonly string[]>;
  /** Such as a reboot, a new host, an upgrade and a rollback. They run in this order. */
  readonly disturbances: Readonly<Record<string, Disturbance>>;
}

export const PASSWORD_FILES = { 'first.password': 'first', 'second.password': 'second' };

const [KEY, VALUE] = ['withdrawal/key', 'confidential'];
const DENIED = /permission denied|user name not found/;
const CERTIFICATE_USERS = [
  'stays',
  'pruned',
  'narrowed',
  'deleted',
  'demoted',
  'emptied',
  'revoked',
];
const PASSWORD_USERS = ['rotated', 'unset'];
const BY_HAND = [
  ['user', 'delete', 'deleted'],
  ['user', 'revoke-role', 'demoted', 'reader'],
  ['role', 'revoke-permission', 'emptied', KEY],
];

/** Implements `get` for servers that this process can reach. */
export function readKeyAs(
  urls: readonly string[],
  key: string,
  tls: Record<'ca' | 'cert' | 'key', Buffer>,
  user: Login['user'],
): Promise<string[]> {
  const read = (url: string): Promise<string> => {
    const client = new Client({
      endpoints: [url],
      tls,
      user: user ?? null,
      timeoutMs: 60_000,
      maxAttemptsPerEndpoint: 1,
    });
    return client
      .request(KvService.range, { key: Buffer.from(key) })
      .then(({ kvs }) => Buffer.from(kvs[0]?.value ?? []).toString(), String)
      .finally(() => client.close());
  };
  return Promise.all(urls.map(read));
}

/** `base` has the roles and users that the deployment needs for itself. */
function declaration(base: AccessFile, isWithdrawn: boolean): AccessFile {
  const role = (access: string) => ({ permissions: [{ key: KEY, access }] });
  const reader = { roles: ['reader'] };
  return {
    ...base,
    roles: {
      ...base.roles,
      reader: role('read'),
      emptied: role('read'),
      narrowed: role(isWithdrawn ? 'write' : 'readwrite'),
    },
    users: {
      ...base.users,
      ...Object.fromEntries(
        ['stays', 'deleted', 'demoted', 'revoked'].map((name) => [name, reader]),
      ),
      ...(!isWithdrawn && { pruned: reader }),
      narrowed: { roles: ['narrowed'] },
      emptied: { roles: ['emptied'] },
      rotated: { ...reader, passwordFile: isWithdrawn ? 'second.password' : 'first.password' },
      unset: {
        ...reader,
        ...(isWithdrawn ? { keepPassword: false } : { passwordFile: 'first.password' }),
      },
    },
  };
}

/** The deployment must have authentication and client certificates. Returns a summary. */
export async function testWithdrawal(
  deployment: AccessDeployment,
  base: AccessFile,
): Promise<string> {
  /** The errors of the withdrawn credentials. All others must work, so an outage does not pass. */
  const errors: Record<string, RegExp> = {};
  const check = async (step: string): Promise<void> => {
    for (const name of [...CERTIFICATE_USERS, ...PASSWORD_USERS]) {
      const login = PASSWORD_USERS.includes(name)
        ? { certificate: 'stays', user: { name, password: 'first' } }
        : { certificate: name };
      const results = await deployment.get(KEY, login);
      const isRight = (text: string): boolean =>
        text.includes(VALUE) ? !errors[name] : errors[name]?.test(text) === true;
      assert.ok(
        results.length > 0 && results.every(isRight),
        `after ${step}, the user "${name}" got ${JSON.stringify(results)}`,
      );
    }
  };
  const withdrawByHand = async (): Promise<void> => {
    for (const args of BY_HAND) await deployment.conclavectl(...args);
    Object.assign(errors, { deleted: DENIED, demoted: DENIED, emptied: DENIED });
  };

  await deployment.conclavectl('put', KEY, VALUE);
  await deployment.declare(declaration(base, false));
  await deployment.issue(CERTIFICATE_USERS);
  await check('the grant');
  await deployment.declare(declaration(base, true));
  if (deployment.undoDeclare) {
    await deployment.declare(declaration(base, false));
    await check('a mistaken grant');
    await deployment.undoDeclare();
  }
  Object.assign(errors, {
    pruned: DENIED,
    narrowed: DENIED,
    rotated: /authentication failed/,
    unset: /no password user/,
  });
  await withdrawByHand();
  if (deployment.revoke) {
    await deployment.revoke('revoked');
    // The server closes the connection, which clients report in many ways.
    errors['revoked'] = /./;
  }
  await check('the withdrawal');
  for (const [name, disturbance] of Object.entries(deployment.disturbances)) {
    await disturbance.run();
    if (disturbance.redeclares) await withdrawByHand();
    await check(name);
  }
  return `${Object.keys(errors).length} withdrawn credentials fail after ${Object.keys(deployment.disturbances).join(', ')}`;
}
