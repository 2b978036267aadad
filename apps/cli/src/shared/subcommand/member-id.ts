/**
 * Resolves a command's member argument, which is a hexadecimal ID or a name. An argument such as
 * `db1` could be both, and is a name only if no member has that ID.
 */
import { escapeText, hexId } from '@conclave/base';
import { ClusterService, type Member } from '@conclave/wire';
import type { CommandCall } from '../command.js';
import type { Endpoints } from '../connection/endpoints.js';
import { ArgumentError, failureText } from './errors.js';

export interface MemberArgument {
  /** Null if the argument is not a valid ID. */
  readonly id: bigint | null;
  /** Null if the argument can only be an ID. */
  readonly name: string | null;
}

/**
 * A longer hexadecimal argument is always an ID, so it needs no lookup. Docker's default host names
 * have 12 digits.
 */
const HEX_NAME_LENGTH_MAX = 12;

/** etcdctl accepts only IDs. `describe` turns Go's error text into etcdctl's message. */
export function readMemberArgument(
  word: string,
  { program }: Pick<CommandCall, 'program'>,
  describe = (reason: string) => `bad member ID arg (${reason}), expecting ID in Hex`,
): MemberArgument {
  const isHex = /^[\da-fA-F]+$/.test(word);
  const id = isHex && BigInt(`0x${word}`) < 2n ** 64n ? BigInt(`0x${word}`) : null;
  const isLongId = id !== null && word.length > HEX_NAME_LENGTH_MAX;
  // An empty name would match every member that has not started.
  if (program !== 'etcdctl' && word !== '' && !isLongId) return { id, name: word };
  if (id !== null) return { id, name: null };
  const why = isHex ? 'value out of range' : 'invalid syntax';
  throw new ArgumentError(describe(`strconv.ParseUint: parsing ${JSON.stringify(word)}: ${why}`));
}

/** Throws if several members have the name. */
export function findMember(
  { id, name }: MemberArgument,
  members: readonly Member[],
): Member | undefined {
  const withId = members.find(({ ID }) => ID === id);
  if (withId !== undefined) return withId;
  const named = members.filter((member) => member.name === name);
  if (named.length <= 1) return named[0];
  throw new ArgumentError(
    `${named.length} members are named ${argumentText({ id, name })}; specify one by its ID:\n${memberLines(named)}`,
  );
}

/** An unknown ID is returned unchanged, so that the cluster reports the error. */
export async function resolveMemberId(
  argument: MemberArgument,
  endpoints: Endpoints,
): Promise<bigint> {
  if (argument.name === null && argument.id !== null) return argument.id;
  const members = await listMembers(endpoints).catch((error: unknown) => {
    if (argument.id !== null) throw error;
    // etcdctl exits with this code for every argument that is not an ID.
    throw new ArgumentError(
      `cannot look up the member named ${argumentText(argument)}: ${failureText(error)}`,
    );
  });
  const id = findMember(argument, members)?.ID ?? argument.id;
  if (id === null) throw unknownName(argument, members);
  return id;
}

export function unknownName(
  argument: MemberArgument,
  members: readonly Member[],
  advice = 'Specify a member by its name or ID',
): ArgumentError {
  return new ArgumentError(
    `no member is named ${argumentText(argument)}. Current members:\n${memberLines(members)}\n${advice}`,
  );
}

export function argumentText({ id, name }: MemberArgument): string {
  return name === null ? hexId(id ?? 0n) : escapeText(name);
}

export async function listMembers(
  endpoints: Endpoints,
  linearizable = true,
): Promise<readonly Member[]> {
  return (await endpoints.request(ClusterService.memberList, { linearizable })).members;
}

function memberLines(members: readonly Member[]): string {
  return members
    .map(({ ID, name, peerURLs }) => {
      return escapeText(`  ${hexId(ID)} ${name || '(unstarted)'} ${peerURLs.join(',')}`);
    })
    .join('\n');
}
