/** `conclavectl apply FILE`: makes a cluster's users, roles, quotas and initial keys match a file. */
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { escapeText } from '@conclave/base';
import { MetricsText, plural } from '@conclave/diagnostics';
import { AuthService, EtcdError, QuotaService, QuotaSetRequest } from '@conclave/wire';
import { settingOf } from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import {
  EXIT_INVALID_INPUT,
  ExitError,
  UsageError,
  describeFileError,
  failureText,
} from '../../shared/subcommand/errors.js';
import { type NativeContext, nativeCommand } from '../../shared/subcommand/native-command.js';
import { httpGet } from '../doctor/inspect-member.js';
import { sendSetRequest } from '../quota/quota-commands.js';
import { readClusterState } from './cluster-state.js';
import { parseDeclaration } from './declaration-file.js';
import { type ClusterState, type Declaration, ROOT } from './declaration.js';
import { APPLY } from './flags.js';
import { type Change, planChanges } from './plan-changes.js';

const FILE_BYTES_MAX = 16 * 1024 * 1024;
/** Several hosts may apply the same file at the same time. */
const ALREADY_DONE: readonly string[] = [EtcdError.USER_EXISTS, EtcdError.ROLE_EXISTS];
const ALREADY_DELETED: readonly string[] = [
  EtcdError.USER_NOT_FOUND,
  EtcdError.ROLE_NOT_FOUND,
  EtcdError.ROLE_NOT_GRANTED,
  EtcdError.PERMISSION_NOT_GRANTED,
];

export const applyCommand = nativeCommand(APPLY, apply, { formats: ['simple'] });

async function apply(context: NativeContext): Promise<void> {
  const { flags, endpoints, out } = context;
  const [file, more] = flags.words;
  if (file === undefined || more !== undefined)
    throw new UsageError('apply requires exactly one FILE argument');
  const wanted = readDeclaration(file);
  const state = await readClusterState(endpoints, [...(wanted.keys?.keys() ?? [])]);
  const [prunes, isDryRun] = [flags.bool('prune'), flags.bool('dry-run')];
  const { otherPasswords, problems } = await comparePasswords(context, wanted, state);
  problems.push(
    ...checkDeclaration(wanted, state, prunes, callerOf(context)),
    ...(await checkRootAccess(context, wanted, state)),
  );
  if (problems.length > 0) throw invalid(file, problems);
  const caller = context.connection.login?.name;
  const { changes, unpruned } = planChanges(wanted, state, { prunes, otherPasswords, caller });
  for (const one of changes) {
    if (!isDryRun) await send(endpoints, one);
    out.print(one.text);
  }
  const differing = [...state.keys].filter(
    ([key, value]) => wanted.keys?.get(key) !== value,
  ).length;
  const count = plural(changes.length, 'change');
  out.print(
    changes.length === 0
      ? 'nothing to change'
      : isDryRun
        ? `${count} would be made`
        : `${count} made`,
  );
  if (differing > 0)
    out.print(`kept ${plural(differing, 'key')} with another value than in the file`);
  if (unpruned > 0)
    out.print(
      `kept ${plural(unpruned, 'item')} that the file omits; to list them, add --prune --dry-run`,
    );
}

function invalid(file: string, problems: readonly string[]): ExitError {
  const lines = problems.map((problem) => `\n  ${problem}`).join('');
  return new ExitError(`cannot apply ${file}, so nothing was changed:${lines}`, EXIT_INVALID_INPUT);
}

function readDeclaration(file: string): Declaration {
  let result: Declaration | string[];
  try {
    const source = file === '-' ? 0 : file;
    if (source !== 0 && fs.statSync(source).size > FILE_BYTES_MAX)
      throw new Error('the file exceeds 16 MiB');
    result = parseDeclaration(fs.readFileSync(source), (name) =>
      fs.readFileSync(path.resolve(path.dirname(file), name)),
    );
  } catch (error) {
    result = [describeFileError(error)];
  }
  if (Array.isArray(result)) throw invalid(file, result);
  return result;
}

/** Returns the user that this command acts as once authentication is enabled. */
function callerOf({ connection, flags, environment }: NativeContext): string | undefined {
  const file = settingOf(flags, environment, 'cert');
  if (connection.login !== null || file === '') return connection.login?.name;
  return /^CN=(.*)$/m.exec(new X509Certificate(fs.readFileSync(file)).subject)?.[1];
}

function checkDeclaration(
  wanted: Declaration,
  state: ClusterState,
  prunes: boolean,
  caller: string | undefined,
): string[] {
  const problems: string[] = [];
  if (wanted.authentication === false && state.authentication) {
    problems.push('authentication: it is enabled, and only `conclavectl auth disable` disables it');
  }
  const keepsRoles = !prunes || wanted.roles === undefined;
  for (const [name, { roles }] of wanted.users ?? []) {
    const unknown = roles.filter(
      (role) => role !== ROOT && !wanted.roles?.has(role) && !(keepsRoles && state.roles.has(role)),
    );
    problems.push(
      ...unknown.map(
        (role) => `users.${escapeText(name)}.roles: role "${escapeText(role)}" is not declared`,
      ),
    );
  }
  const isPruned =
    prunes && wanted.users !== undefined && state.authentication && caller !== undefined;
  if (isPruned && caller !== ROOT && !wanted.users?.get(caller)?.roles.includes(ROOT)) {
    problems.push(
      `users: --prune would take the root role from ${escapeText(caller)}, who runs this command; run it as root`,
    );
  }
  return problems;
}

/** Root needs a password from the file, or the certificate that this command has been accepted with. */
async function checkRootAccess(
  context: NativeContext,
  wanted: Declaration,
  state: ClusterState,
): Promise<string[]> {
  const isEnabling = wanted.authentication === true && !state.authentication;
  if (!isEnabling || wanted.users?.get(ROOT)?.password !== undefined) return [];
  const { connection, endpoints } = context;
  if (
    callerOf({ ...context, connection: { ...connection, login: null } }) === ROOT &&
    endpoints.current.startsWith('https:')
  ) {
    const metrics = new MetricsText(
      (await httpGet(`${endpoints.current}/metrics`, connection))?.body ?? '',
    );
    if (metrics.value('conclave_tls_client_cert_auth', { port: 'clients' }) === 1) return [];
  }
  return [
    "authentication: root could not log in afterwards; add users.root.passwordFile, or connect with root's certificate to a server that has --client-cert-auth",
  ];
}

/** A password can be compared only by logging in, and only while authentication is enabled. */
async function comparePasswords(
  { connection, err }: NativeContext,
  wanted: Declaration,
  state: ClusterState,
): Promise<{ otherPasswords: Set<string>; problems: string[] }> {
  const declared = [...(wanted.users ?? [])].filter(
    ([name, user]) => user.password !== undefined && state.users.has(name),
  );
  if (!state.authentication) {
    if (wanted.authentication === true)
      return { otherPasswords: new Set(declared.map(([name]) => name)), problems: [] };
    if (declared.length > 0)
      err.print(
        'Warning: the passwords of existing users are set only once authentication is enabled',
      );
    return { otherPasswords: new Set(), problems: [] };
  }
  const [otherPasswords, problems] = [new Set<string>(), [] as string[]];
  const anonymous = new Endpoints({ ...connection, login: null });
  try {
    for (const [name, { password = '' }] of declared) {
      await anonymous
        .request(AuthService.authenticate, { name, password })
        .catch((error: unknown) => {
          if (failureText(error) === EtcdError.LOGIN_FAILED) otherPasswords.add(name);
          else if (!failureText(error).includes('no password user')) throw error;
          else
            problems.push(
              `users.${escapeText(name)}.passwordFile: this user was created without a password, and cannot get one; delete the user first`,
            );
        });
    }
  } finally {
    anonymous.close();
  }
  return { otherPasswords, problems };
}

async function send(endpoints: Endpoints, { text, method, request }: Change): Promise<void> {
  try {
    if (method.path === QuotaService.set.path)
      await sendSetRequest(endpoints, QuotaSetRequest.create(request));
    else await endpoints.request(method, request as never);
  } catch (error) {
    if ((text.startsWith('-') ? ALREADY_DELETED : ALREADY_DONE).includes(failureText(error)))
      return;
    throw new Error(
      `cannot make the change "${text}": ${failureText(error)}. The changes above were made; run the command again for the rest`,
      { cause: error },
    );
  }
}
