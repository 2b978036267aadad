/**
 * The `member` subcommands. Messages and output are etcdctl's. `replace`, and the promotion after
 * `add`, are Conclave's own.
 */
import { decodeUtf8 } from '@conclave/base';
import { joiningText } from '@conclave/diagnostics';
import { parseWaitMs } from '@conclave/process';
import { ClusterService, MemberAddResponse } from '@conclave/wire';
import { MEMBER } from '../flags/flag-table.js';
import { isSerializable } from '../flags/parse-flags.js';
import { unsupportedForm } from '../print/printer.js';
import { doneText } from '../print/simple.js';
import { TypedFault } from '../subcommand/errors.js';
import {
  type Line,
  type Place,
  etcdctlCommand,
  rpcCommand,
} from '../subcommand/etcdctl-command.js';
import { addLearner, promoteWhenReady } from './learner.js';
import { readMemberId } from './member-id.js';
import { type ReplaceAsked, replaceMember } from './member-replace.js';

export const memberListVerb = rpcCommand(ClusterService.memberList, MEMBER, ({ flags }) => [
  { linearizable: !isSerializable(flags) },
]);

function peerURLsOf({ flags }: Line): readonly string[] {
  const urls = flags
    .text('peer-urls')
    .split(',')
    .filter((url) => url !== '');
  if (urls.length === 0) throw new TypedFault('member peer urls not provided');
  return urls;
}

function waitMsOf({ flags }: Line): number {
  const text = flags.text('wait-timeout');
  const waitMs = parseWaitMs(text);
  if (waitMs === null)
    throw new TypedFault(`--wait-timeout must be a duration such as 10m, got ${text}`);
  return waitMs;
}

interface AddAsked {
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly learner: boolean;
  readonly waitMs: number;
  /** Behaves like etcdctl: adds a voter unless `--learner` is set, and does not wait. */
  readonly plain: boolean;
}

export const memberAddVerb = etcdctlCommand<AddAsked>({
  flags: MEMBER,
  answer: MemberAddResponse,
  read: (line, { program }) => {
    const [name, ...more] = line.words.map((word) => decodeUtf8(word));
    if (name === undefined) throw new TypedFault('member name not provided');
    if (more.length > 0) {
      const urls = [name, ...more].filter((word) => /^http/i.test(word));
      const hints = urls.map((url) => `, did you mean --peer-urls=${url}`);
      throw new TypedFault(`too many arguments${hints.join('')}`);
    }
    const learner = line.flags.bool('learner');
    const plain = program === 'etcdctl';
    return { name, peerURLs: peerURLsOf(line), learner, waitMs: waitMsOf(line), plain };
  },
  run: async ({ name, peerURLs, learner, waitMs, plain }, place) => {
    const { endpoints, printer, out } = place;
    const request = { peerURLs: [...peerURLs], isLearner: learner };
    const answer = await (plain
      ? endpoints.ask(ClusterService.memberAdd, request)
      : addLearner(endpoints, peerURLs, place.err.print));
    const { member } = answer;
    if (member === null) throw new Error('the MemberAdd response contains no member');
    printer.show(MemberAddResponse, answer);
    if (printer.form === 'simple') {
      out.print(`\n${joiningText(name, member, answer.members)}`);
    }
    if (learner || plain) return;
    place.err.print(
      'Start the new member with these settings and its listen URLs. It will be promoted once it has caught up.',
    );
    const promoted = await promoteWhenReady(endpoints, {
      id: member.ID,
      waitMs,
      say: place.err.print,
    });
    place.err.print(doneText(member.ID, 'promoted in', promoted));
  },
});

function idOf({ words }: Line): bigint {
  const [word, ...more] = words.map((one) => decodeUtf8(one));
  if (word === undefined || more.length > 0) throw new TypedFault('member ID is not provided');
  return readMemberId(word, (reason) => `bad member ID arg (${reason}), expecting ID in Hex`);
}

export const memberRemoveVerb = rpcCommand(ClusterService.memberRemove, MEMBER, (line) => {
  const id = idOf(line);
  return [{ ID: id }, { id }];
});

export const memberPromoteVerb = rpcCommand(ClusterService.memberPromote, MEMBER, (line) => {
  const id = idOf(line);
  return [{ ID: id }, { id }];
});

export const memberUpdateVerb = rpcCommand(ClusterService.memberUpdate, MEMBER, (line) => {
  const id = idOf(line);
  return [{ ID: id, peerURLs: [...peerURLsOf(line)] }, { id }];
});

export const memberReplaceVerb = etcdctlCommand<ReplaceAsked>({
  flags: MEMBER,
  answer: null,
  read: (line) => ({
    id: idOf(line),
    name: line.flags.text('name'),
    peerURLs: peerURLsOf(line),
    force: line.flags.bool('force'),
    waitMs: waitMsOf(line),
  }),
  run: (asked, { endpoints, out, err, printer }: Place) => {
    if (printer.form === 'table') throw unsupportedForm(printer.form);
    return replaceMember(asked, endpoints, { print: out.print, say: err.print });
  },
});
