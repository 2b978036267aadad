/**
 * Completes keys, members, users, roles and quotas from the cluster. Errors and timeouts yield no
 * candidates.
 */
import { decodeStrictUtf8, decodeUtf8, encodeUtf8, escapeText, hexId } from '@conclave/base';
import { readLevel } from '@conclave/sdk/read-level';
import { AuthService, KvService, type Member, QuotaService, RangeResponse } from '@conclave/wire';
import type { Environment } from '../../shared/command.js';
import { readConnection } from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { CONNECTION } from '../../shared/flags/flag-table.js';
import { readFlags } from '../../shared/flags/parse-flags.js';
import { listMembers } from '../../shared/subcommand/member-id.js';
import type { Candidate } from './complete.js';

/** After this long, typing is faster than waiting. A `--command-timeout` on the line overrides it. */
const TIMEOUT_MS = 400;
const CANDIDATES_MAX = 100;
/** Excludes whitespace and control characters, which the shell would misread. */
const SHELL_SAFE = /^[^\s\p{C}]+$/u;

/** `member-id` is for etcdctl, which does not accept names. */
type Kind = 'key' | 'member' | 'member-id' | 'user' | 'role' | 'quota' | 'endpoint';

/** The last of `words` is the one being completed. */
export async function clusterCandidates(
  kind: Kind,
  words: readonly string[],
  environment: Environment,
): Promise<readonly Candidate[]> {
  const connection = connectionOf(words.slice(0, -1), environment);
  if (connection === null) return [];
  const endpoints = new Endpoints(connection);
  const typed = (words.at(-1) ?? '').replace(/^--[^=]+=/, '');
  try {
    return await found(kind, typed, endpoints, connection.commandTimeoutMs);
  } catch {
    // An error message would disturb the line that the user is typing.
    return [];
  } finally {
    endpoints.close();
  }
}

/** Returns null if the connection flags are invalid or would require a password prompt. */
function connectionOf(
  words: readonly string[],
  environment: Environment,
): (ReturnType<typeof readConnection> & object) | null {
  const taken: string[] = [];
  for (let at = 0; at < words.length; at++) {
    const word = words[at] as string;
    const [, name = '', , value] = /^--?([^=]+)(=([\s\S]*))?$/.exec(word) ?? [];
    const flag = CONNECTION.find((known) => known.name === name);
    if (flag === undefined) continue;
    taken.push(word);
    if (flag.type !== 'bool' && value === undefined) taken.push(words[++at] ?? '');
  }
  const flags = readFlags(taken, CONNECTION);
  if (typeof flags === 'string') return null;
  const connection = readConnection(flags, environment);
  if (typeof connection === 'string' || connection.login?.password === null) return null;
  const timeoutMs =
    flags.given('command-timeout') === undefined ? TIMEOUT_MS : connection.commandTimeoutMs;
  return { ...connection, commandTimeoutMs: timeoutMs, dialTimeoutMs: timeoutMs };
}

async function found(
  kind: Kind,
  typed: string,
  endpoints: Endpoints,
  timeoutMs: number,
): Promise<readonly Candidate[]> {
  const named = (names: readonly string[]): readonly Candidate[] =>
    names
      .filter((name) => SHELL_SAFE.test(name) && name.startsWith(typed))
      .map((text) => ({ text, about: '' }));
  switch (kind) {
    case 'key':
      return keysFrom(typed, endpoints, timeoutMs);
    case 'user':
      return named((await endpoints.request(AuthService.userList, {})).users);
    case 'role':
      return named((await endpoints.request(AuthService.roleList, {})).roles);
    case 'quota': {
      const { quotas } = await endpoints.request(QuotaService.list, { serializable: true });
      const prefixes = quotas.flatMap(
        ({ limits }) => (limits && decodeStrictUtf8(limits.prefix)) ?? [],
      );
      return named(prefixes);
    }
    case 'member':
    case 'member-id':
    case 'endpoint': {
      const members = await listMembers(endpoints, false);
      if (kind !== 'endpoint') return memberCandidates(members, typed, kind === 'member');
      const before = typed.replace(/[^,]*$/, '');
      return named(members.flatMap((m) => m.clientURLs.map((url) => before + url)));
    }
  }
}

/** Offers each member once: by name if that is unique and matches, and otherwise by ID. */
function memberCandidates(
  members: readonly Member[],
  typed: string,
  acceptsNames: boolean,
): readonly Candidate[] {
  return members.flatMap(({ ID, name }) => {
    const isUnique = members.every((other) => other.ID === ID || other.name !== name);
    if (acceptsNames && isUnique && SHELL_SAFE.test(name) && name.startsWith(typed)) {
      return [{ text: name, about: hexId(ID) }];
    }
    return hexId(ID).startsWith(typed) ? [{ text: hexId(ID), about: escapeText(name) }] : [];
  });
}

/** Completes keys up to the next slash, like directories. At the timeout, it offers those found so far. */
async function keysFrom(
  typed: string,
  endpoints: Endpoints,
  timeoutMs: number,
): Promise<readonly Candidate[]> {
  const prefix = encodeUtf8(typed);
  const until = performance.now() + timeoutMs;
  const level = { prefix, delimiter: encodeUtf8('/'), key: encodeUtf8(typed || '\0') };
  const { entries } = await readLevel({ ...level, revision: 0, limit: CANDIDATES_MAX }, (range) =>
    performance.now() < until
      ? endpoints.request(KvService.range, { ...range, keysOnly: true, serializable: true })
      : Promise.resolve(RangeResponse.create()),
  );
  const names = entries.map(({ name }) => decodeUtf8(name));
  return names.filter((text) => SHELL_SAFE.test(text)).map((text) => ({ text, about: '' }));
}
