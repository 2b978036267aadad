/**
 * The `member` subcommands. Messages and output are etcdctl's. `replace`, and the promotion after
 * `add`, are Conclave's own.
 */
import { decodeUtf8 } from '@conclave/base';
import { joinEnvironment, otherFlagsText, plaintextPeerWarning } from '@conclave/diagnostics';
import { parseWaitMs } from '@conclave/process';
import {
  ClusterService,
  MemberAddResponse,
  MemberRemoveResponse,
  MemberPromoteResponse,
  MemberUpdateResponse,
  type Member,
} from '@conclave/wire';
import type { CommandCall } from '../../shared/command.js';
import { isSerializable } from '../../shared/flags/parse-flags.js';
import { formatsExcept } from '../../shared/print/printer.js';
import { memberChangeText } from '../../shared/print/simple.js';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  type EtcdctlContext,
  etcdctlCommand,
  onlyWord,
  rpcCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import {
  type MemberArgument,
  readMemberArgument,
  resolveMemberId,
} from '../../shared/subcommand/member-id.js';
import { MEMBER } from './flags.js';
import { addLearner, promoteWhenReady } from './learner.js';
import { removeIfPresent } from './member-remove.js';
import { type MemberReplaceOptions, replaceMember } from './member-replace.js';

export const memberListCommand = rpcCommand(ClusterService.memberList, MEMBER, ({ flags }) => [
  { linearizable: !isSerializable(flags) },
]);

function peerURLsOf({ flags }: CommandArguments): readonly string[] {
  const urls = flags
    .text('peer-urls')
    .split(',')
    .filter((url) => url !== '');
  if (urls.length === 0) throw new ArgumentError('member peer urls not provided');
  return urls;
}

function waitMsOf({ flags }: CommandArguments): number {
  const text = flags.text('wait-timeout');
  const waitMs = parseWaitMs(text);
  if (waitMs === null)
    throw new ArgumentError(`--wait-timeout must be a duration such as 10m, got ${text}`);
  return waitMs;
}

function warnIfPlaintext(
  peerURLs: readonly string[],
  members: readonly Member[],
  log: (line: string) => void,
): void {
  const warning = plaintextPeerWarning(peerURLs, members);
  if (warning !== null) log(`warning: ${warning}`);
}

export const memberAddCommand = etcdctlCommand({
  flags: MEMBER,
  responseType: MemberAddResponse,
  read: (line, { program }) => {
    const [name, ...more] = line.words.map((word) => decodeUtf8(word));
    if (name === undefined) throw new ArgumentError('member name not provided');
    if (more.length > 0) {
      const urls = [name, ...more].filter((word) => /^http/i.test(word));
      const hints = urls.map((url) => `, did you mean --peer-urls=${url}`);
      throw new ArgumentError(`too many arguments${hints.join('')}`);
    }
    const learner = line.flags.bool('learner');
    // Like etcdctl, adds a voter unless `--learner` is set, and does not wait.
    const plain = program === 'etcdctl';
    return { name, peerURLs: peerURLsOf(line), learner, waitMs: waitMsOf(line), plain };
  },
  run: async ({ name, peerURLs, learner, waitMs, plain }, { endpoints, printer, out, err }) => {
    const request = { peerURLs: [...peerURLs], isLearner: learner };
    const response = await (plain
      ? endpoints.request(ClusterService.memberAdd, request)
      : addLearner(endpoints, peerURLs, err.print));
    const { member } = response;
    if (member === null) throw new Error('the MemberAdd response contains no member');
    printer.show(MemberAddResponse, response);
    if (printer.format === 'simple') {
      out.print(`\n${joinEnvironment(name, member, response.members)}`);
    }
    if (plain) return;
    warnIfPlaintext(peerURLs, response.members, err.print);
    if (learner) return;
    err.print(
      `Start the new member with these settings and its listen URLs. ${otherFlagsText(response.members)} It will be promoted once it has caught up.`,
    );
    const promoted = await promoteWhenReady(endpoints, member.ID, waitMs, err.print);
    err.print(memberChangeText(member.ID, 'promoted in', promoted));
  },
});

function memberOf({ words }: CommandArguments, call: CommandCall): MemberArgument {
  return readMemberArgument(onlyWord(words, 'member ID is not provided'), call);
}

export const memberPromoteCommand = etcdctlCommand({
  flags: MEMBER,
  responseType: MemberPromoteResponse,
  read: memberOf,
  run: async (member, { endpoints, printer }) => {
    const id = await resolveMemberId(member, endpoints);
    const response = await endpoints.request(ClusterService.memberPromote, { ID: id });
    printer.show(MemberPromoteResponse, response, { id });
  },
});

export const memberUpdateCommand = etcdctlCommand({
  flags: MEMBER,
  responseType: MemberUpdateResponse,
  read: (line, call) => ({
    member: memberOf(line, call),
    peerURLs: [...peerURLsOf(line)],
    plain: call.program === 'etcdctl',
  }),
  run: async ({ member, peerURLs, plain }, { endpoints, printer, err }) => {
    const id = await resolveMemberId(member, endpoints);
    const response = await endpoints.request(ClusterService.memberUpdate, { ID: id, peerURLs });
    printer.show(MemberUpdateResponse, response, { id });
    if (!plain) warnIfPlaintext(peerURLs, response.members, err.print);
  },
});

/** Lets a container without a shell take the list from its configuration. */
function membersToRemove({ words }: CommandArguments, call: CommandCall): MemberArgument[] {
  const listed = (call.environment['CONCLAVECTL_REMOVE_MEMBERS'] ?? '').split(',');
  const names =
    words.length > 0
      ? words.map((word) => decodeUtf8(word))
      : listed.map((name) => name.trim()).filter((name) => name !== '');
  return names.map((name) => readMemberArgument(name, call));
}

export const memberRemoveCommand = etcdctlCommand({
  flags: MEMBER,
  responseType: MemberRemoveResponse,
  read: (line, call) => {
    const ignoreMissing = line.flags.bool('ignore-missing');
    if (line.words.length > 1 && !ignoreMissing && call.program !== 'etcdctl') {
      throw new ArgumentError(
        'too many arguments; to remove several members, use --ignore-missing',
      );
    }
    const members = ignoreMissing ? membersToRemove(line, call) : [memberOf(line, call)];
    return { members, ignoreMissing };
  },
  hasNothingToDo: ({ members }) => members.length === 0,
  run: async ({ members, ignoreMissing }, { endpoints, printer, err }) => {
    const remove = async (member: MemberArgument): ReturnType<typeof removeIfPresent> => {
      if (ignoreMissing) return removeIfPresent(member, endpoints, err.print);
      const id = await resolveMemberId(member, endpoints);
      return { id, response: await endpoints.request(ClusterService.memberRemove, { ID: id }) };
    };
    for (const member of members) {
      const removed = await remove(member);
      if (removed !== null)
        printer.show(MemberRemoveResponse, removed.response, { id: removed.id });
    }
  },
});

export const memberReplaceCommand = etcdctlCommand<MemberReplaceOptions>({
  flags: MEMBER,
  formats: formatsExcept('table'),
  read: (line, call) => ({
    member: memberOf(line, call),
    name: line.flags.text('name'),
    peerURLs: peerURLsOf(line),
    force: line.flags.bool('force'),
    waitMs: waitMsOf(line),
  }),
  run: (options, { endpoints, out, err }: EtcdctlContext) =>
    replaceMember(options, endpoints, { print: out.print, log: err.print }),
});
