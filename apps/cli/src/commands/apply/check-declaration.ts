/** Finds the reasons why a valid file cannot be applied to a cluster, before anything is changed. */
import { X509Certificate } from 'node:crypto';
import { escapeText } from '@conclave/base';
import { MetricsText } from '@conclave/diagnostics';
import { readSettingFile } from '@conclave/sockets';
import { QUOTAS_MAX } from '@conclave/statemachine';
import { ClusterService, InsightService, SERVER_PROOF_REMEDY } from '@conclave/wire';
import { settingOf } from '../../shared/connection/connection-settings.js';
import type { NativeContext } from '../../shared/subcommand/native-command.js';
import { httpGet } from '../doctor/inspect-member.js';
import { type Change, shown } from './change.js';
import { type ClusterState, type Declaration, ROOT } from './declaration.js';
import { missingKeys } from './plan-data.js';

/** Returns the user that this command acts as while authentication is enabled. */
export function callerOf(context: NativeContext): string | undefined {
  const { login, token } = context.connection;
  if (!token) return login?.name ?? certificateUser(context);
  const claims = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  return /"username":\s*"([^"]*)"/.exec(claims)?.[1];
}

function certificateUser({ flags, environment }: NativeContext): string | undefined {
  const file = settingOf(flags, environment, 'cert');
  if (file === '') return undefined;
  return /^CN=(.*)$/m.exec(new X509Certificate(readSettingFile(file)).subject)?.[1];
}

/** `prunes` is undefined if the command has neither `--prune` nor `--prune=false`. */
export function checkDeclaration(
  wanted: Declaration,
  state: ClusterState,
  prunes: boolean | undefined,
  caller: string | undefined,
): string[] {
  const problems = prunes === false ? [] : checkOtherUsers(wanted, state, prunes === true);
  if (wanted.authentication === false && state.authentication) {
    problems.push('authentication: it is enabled, and only `conclavectl auth disable` disables it');
  }
  const restricts = Boolean(wanted.users?.size) || Boolean(wanted.roles?.size);
  if (restricts && wanted.authentication === undefined && !state.authentication) {
    problems.push(
      'authentication: it is disabled, so users and roles protect nothing; add "authentication: true" to enable it, or "authentication: false" to leave the cluster open',
    );
  }
  const keepsRoles = prunes === false || wanted.roles === undefined;
  for (const [name, { roles }] of wanted.users ?? []) {
    const unknown = roles.filter(
      (role) => role !== ROOT && !wanted.roles?.has(role) && !(keepsRoles && state.roles.has(role)),
    );
    problems.push(
      ...unknown.map(
        (role) =>
          `users.${escapeText(name)}.roles: role "${escapeText(role)}" is not declared; add it to roles, or remove it from this user`,
      ),
    );
  }
  if (state.authentication && caller !== undefined && caller !== ROOT) {
    const declared = wanted.users?.get(caller);
    if (declared ? !declared.roles.includes(ROOT) : prunes && wanted.users)
      problems.push(
        `users: the file would take the root role from ${escapeText(caller)}, who runs this command; run it as root`,
      );
  }
  return problems;
}

/** For an input that may be truncated: an entry that it omits may be in the missing part. */
export function checkNoRemovals(changes: readonly Change[]): string[] {
  const removal = changes.find(({ text }) => text.startsWith('-'));
  if (removal === undefined) return [];
  return [
    `the input is a pipe that may have been truncated, and it would make the change "${removal.text}"; end it with the line "...", as in <(COMMAND && echo && echo ...), or use a regular file`,
  ];
}

/** An omitted user may have been removed from the file, unless that has only keys and quotas. */
function checkOtherUsers(wanted: Declaration, state: ClusterState, prunes: boolean): string[] {
  const { users, roles, authentication, hasBlankUsers } = wanted;
  if (users ? prunes : !(roles || authentication || hasBlankUsers)) return [];
  const others = [...state.users.keys()].filter((name) => name !== ROOT && !users?.has(name));
  if (others.length === 0) return [];
  const deletion = users ? 'add --prune' : 'write "users: {}" and use --prune';
  return [
    `users: the cluster has users that the file omits: ${escapeText(others.join(', '))}. To delete them, ${deletion}. To keep them, declare them or use --prune=false`,
  ];
}

/** Root needs a password from the file, or the certificate that this command has been accepted with. */
export async function checkRootAccess(
  context: NativeContext,
  wanted: Declaration,
  state: ClusterState,
): Promise<string[]> {
  const isEnabling = wanted.authentication === true && !state.authentication;
  if (!isEnabling || wanted.users?.get(ROOT)?.password !== undefined) return [];
  const { connection, endpoints } = context;
  if (certificateUser(context) === ROOT && endpoints.current.startsWith('https:')) {
    const url = `${endpoints.current}/metrics`;
    const page = await httpGet(url, connection);
    if (page?.status !== 200) {
      const cause = page === null ? 'did not respond' : `returned HTTP ${page.status}`;
      return [
        `authentication: cannot verify that root's certificate would log in, because ${url} ${cause}; try again, connect directly to a member or gateway, or add users.root.passwordFile`,
      ];
    }
    const metrics = new MetricsText(page.body);
    if (metrics.value('conclave_tls_client_cert_auth', { port: 'clients' }) === 1) return [];
  }
  return [
    "authentication: root could not log in afterwards; add users.root.passwordFile, or connect with root's certificate to a server that has --client-cert-auth",
  ];
}

/** Finds the gateways for which `auth enable` would fail. Like that request, it skips a member that is down. */
export async function checkGateways(
  { endpoints }: NativeContext,
  wanted: Declaration,
  state: ClusterState,
): Promise<string[]> {
  if (wanted.authentication !== true || state.authentication) return [];
  const { members } = await endpoints.request(ClusterService.memberList, {});
  const responses = await Promise.all(
    members.map(({ ID }) =>
      endpoints.request(InsightService.gateways, { memberID: ID }).catch(() => null),
    ),
  );
  const names = responses
    .flatMap((response) => response?.gateways ?? [])
    .filter(({ unproven }) => unproven)
    .map(({ name, address }) => escapeText(`${name} at ${address}`));
  return [...new Set(names)].map(
    (name) =>
      `authentication: it would cut off the gateway ${name}, which has not proved that it is a server: ${SERVER_PROOF_REMEDY}`,
  );
}

/** A limit rejects new keys only if it exists both before and after the run; the higher value counts. */
export function checkQuotas(wanted: Declaration, state: ClusterState, prunes: boolean): string[] {
  const problems: string[] = [];
  const kept = prunes && wanted.quotas ? undefined : state.quotas;
  const { size } = new Set([...(kept?.keys() ?? []), ...(wanted.quotas?.keys() ?? [])]);
  if (size > QUOTAS_MAX) problems.push(`quotas: a cluster has at most ${QUOTAS_MAX}, got ${size}`);
  const missing = missingKeys(wanted, state);
  for (const [prefix, used] of state.usage) {
    const added = missing.filter(([key]) => key.startsWith(prefix));
    if (added.length === 0) continue;
    const needed = {
      keys: used.keys + added.length,
      bytes: added.reduce((sum, [key, value]) => sum + key.length + value.length, used.bytes),
    };
    const [before, after] = [
      state.quotas.get(prefix),
      { ...kept?.get(prefix), ...wanted.quotas?.get(prefix) },
    ];
    for (const unit of ['keys', 'bytes'] as const) {
      const limit = Math.max(before?.[unit] ?? Infinity, after[unit] ?? Infinity);
      if (needed[unit] > limit)
        problems.push(
          `keys: the prefix ${shown(prefix)} would have ${needed[unit]} ${unit}, and its quota allows ${limit}; raise the limit`,
        );
    }
  }
  return problems;
}
