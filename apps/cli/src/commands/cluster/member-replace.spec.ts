import http from 'node:http';
import { ClientError } from '@conclave/sdk';
import { ClusterService, EtcdError, Member, ResponseHeader, StatusResponse } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import type { MemberArgument } from '../../shared/subcommand/member-id.js';
import { replaceMember } from './member-replace.js';

const peerURLs = ['http://10.0.0.4:2380'];
const voter = (ID: bigint): Member =>
  Member.create({ ID, name: `m${ID}`, clientURLs: [`http://10.0.0.${ID}:2379`] });
const learner = Member.create({ ID: 4n, peerURLs, isLearner: true });

/** Replaces member 3, whose removal succeeds but reports a leader change. Returns the output. */
async function replace(
  initial: readonly Member[],
  member: MemberArgument = { id: 3n, name: null },
): Promise<string> {
  let members = initial;
  const request = async (method: unknown): Promise<unknown> => {
    if (method === ClusterService.memberRemove) {
      members = members.filter(({ ID }) => ID !== 3n);
      throw new ClientError('unavailable', EtcdError.LEADER_CHANGED);
    }
    if (method === ClusterService.memberPromote) throw new Error(EtcdError.LEARNER_NOT_READY);
    if (method === ClusterService.memberAdd) members = [...members, learner];
    return { members, member: learner, header: null };
  };
  const requestAt = async (url: string): Promise<StatusResponse> => {
    const memberId = members.find(({ clientURLs }) => clientURLs.includes(url))?.ID ?? 0n;
    if (memberId === 3n) throw new Error('connect ECONNREFUSED');
    return StatusResponse.create({ header: ResponseHeader.create({ memberId }) });
  };
  const connection = { tls: null };
  const endpoints = {
    urls: [],
    use: () => {},
    request,
    requestAt,
    connection,
  } as unknown as Endpoints;
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const options = { member, name: '', peerURLs, force: false, waitMs: 0 };
  const done = replaceMember(options, endpoints, { print, log: print });
  await Promise.all([expect(done).rejects.toThrow('timed out'), jest.runAllTimersAsync()]);
  return lines.join('\n');
}

beforeEach(() => {
  jest.useFakeTimers();
  jest.spyOn(http, 'request').mockImplementation(() => {
    throw new Error('these members serve no metrics');
  });
});
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

test('keeps the name of the old member when it retries after the removal', async () => {
  expect(await replace([voter(1n), voter(2n), voter(3n)])).toContain('--name m3 ');
});

test('explains the placeholder if an earlier run removed the old member', async () => {
  const output = await replace([voter(1n), voter(2n), learner]);
  expect(output).toContain('--name NAME ');
  expect(output).toContain('replace NAME, or pass --name');
});

describe('by name', () => {
  const m3 = { id: null, name: 'm3' };

  test('continues after the removal, when no member has the name', async () => {
    expect(await replace([voter(1n), voter(2n), voter(3n)], m3)).toContain('--name m3 ');
  });

  test('resumes after an earlier run removed the old member', async () => {
    expect(await replace([voter(1n), voter(2n), learner], m3)).toContain('--name m3 ');
  });

  test('does not replace the running learner that has taken over the name', async () => {
    const started = { ...learner, name: 'm3', clientURLs: ['http://10.0.0.4:2379'] };
    expect(await replace([voter(1n), voter(2n), started], m3)).toContain('skipping its removal');
    expect(http.request).toHaveBeenCalled();
  });
});
