import { Member } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';
import { readMemberArgument, resolveMemberId } from './member-id.js';

const MEMBERS = [
  Member.create({ ID: 0xa1n, name: 'n1', peerURLs: ['http://h1:2380'] }),
  Member.create({ ID: 0xb2n, name: 'a1' }),
  Member.create({ ID: 0xc3n, name: 'db1' }),
  Member.create({ ID: 0xd4n, name: 'twin' }),
  Member.create({ ID: 0xe5n, name: 'twin' }),
  Member.create({ ID: 0xf6n, name: '' }),
  Member.create({ ID: 0xf7n, name: 'x\u001b[2J' }),
];

async function resolve(word: string, program: 'conclavectl' | 'etcdctl' = 'conclavectl') {
  const request = jest.fn(async () => ({ members: MEMBERS }));
  const endpoints = { request } as unknown as Endpoints;
  const id = await resolveMemberId(readMemberArgument(word, { program }), endpoints);
  return { id, requests: request.mock.calls.length };
}

test.each([
  ['a name', 'n1', 0xa1n],
  ['an ID that is also the name of another member', 'a1', 0xa1n],
  ['a name that looks like an ID', 'db1', 0xc3n],
  ['an unknown ID', '123', 0x123n],
])('resolves %s', async (_name, word, id) => {
  expect((await resolve(word)).id).toBe(id);
});

test('sends no request for a full ID', async () => {
  expect(await resolve('8e9e05c52164694d')).toEqual({ id: 0x8e9e05c52164694dn, requests: 0 });
});

test('lists the candidates for an ambiguous name', async () => {
  await expect(resolve('twin')).rejects.toThrow(
    /^2 members are named twin; specify one by its ID:\n {2}d4 twin.*\n {2}e5 twin/,
  );
});

test('lists the members for an unknown name, without terminal escapes', async () => {
  const failed = resolve('n9');
  await expect(failed).rejects.toThrow(
    'no member is named n9. Current members:\n  a1 n1 http://h1',
  );
  await expect(failed).rejects.toThrow('x\\x1b[2J');
});

test('does not match an empty argument with an unstarted member', async () => {
  await expect(resolve('')).rejects.toThrow('bad member ID arg');
});

test('accepts only IDs in compatibility mode', async () => {
  expect(await resolve('db1', 'etcdctl')).toEqual({ id: 0xdb1n, requests: 0 });
  await expect(resolve('n1', 'etcdctl')).rejects.toThrow(
    'bad member ID arg (strconv.ParseUint: parsing "n1": invalid syntax), expecting ID in Hex',
  );
});

test('if the lookup fails, an argument that is not an ID keeps its released exit code', async () => {
  const endpoints = { request: () => Promise.reject(new Error('refused')) } as unknown as Endpoints;
  const lookUp = (word: string): Promise<bigint> =>
    resolveMemberId(readMemberArgument(word, { program: 'conclavectl' }), endpoints);
  await expect(lookUp('n1')).rejects.toMatchObject({ exitCode: 128 });
  await expect(lookUp('a1')).rejects.not.toHaveProperty('exitCode');
});
