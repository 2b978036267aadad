import { Client, ClientError, type RequestOptions } from '@conclave/sdk';
import { ClusterService, MaintenanceService, Member, type MethodDescriptor } from '@conclave/wire';
import { TestCli } from '../../testing/cli.js';

const LIMIT_BYTES = 256 * 1024 * 1024;

interface FakeMember {
  readonly dbSizeInUse?: number;
  readonly hash?: number;
  readonly compactRevision?: number;
  /** HashKV fails if its timeout is shorter. */
  readonly hashMs?: number;
}

/** Each member has a port for the HTTP requests. Its RPCs are mocked. */
const ports = [new TestCli(), new TestCli(), new TestCli()] as const;
beforeAll(() => Promise.all(ports.map((port) => port.start())));
afterAll(() => ports.forEach((port) => port.stop()));
afterEach(() => void jest.restoreAllMocks());

/** Runs `doctor`, and returns the codes of its findings about hashes. */
async function doctor(fakes: readonly FakeMember[], ...flags: string[]): Promise<string[]> {
  const urls = ports.map(({ address }) => `http://${address}`);
  const members = urls.map((url, i) =>
    Member.create({ ID: BigInt(i + 1), name: `m${i + 1}`, clientURLs: [url] }),
  );
  const respond = (path: string, { endpoint = '', timeoutMs = 0 }: RequestOptions): object => {
    const at = urls.indexOf(endpoint);
    const { dbSizeInUse = 1, hash = 1, compactRevision = 1, hashMs = 0 } = fakes[at] ?? {};
    const header = { clusterId: 1n, memberId: BigInt(at + 1), revision: 9, raftTerm: 2 };
    if (path === ClusterService.memberList.path) return { members };
    if (path === MaintenanceService.status.path) return { header, leader: 1n, dbSizeInUse };
    if (path !== MaintenanceService.hashKV.path) return {};
    if (hashMs > timeoutMs) throw new ClientError('timeout', 'the request timed out');
    return { hash, compactRevision };
  };
  jest
    .spyOn(Client.prototype, 'request')
    .mockImplementation(
      async ({ path, response }: MethodDescriptor<unknown, unknown>, _, options) =>
        response.create(respond(path, options ?? {})),
    );
  const { out } = await ports[0].run(['doctor', '-w', 'json', ...flags]);
  const { findings } = JSON.parse(out) as { findings: { code: string }[] };
  return findings.map(({ code }) => code).filter((code) => code.startsWith('hash-'));
}

const LARGE = { dbSizeInUse: LIMIT_BYTES + 1 };

test('hashes are compared up to 256 MiB, and above that only with --hash', async () => {
  expect(await doctor([{ dbSizeInUse: LIMIT_BYTES }, { hash: 2 }])).toEqual(['hash-differs']);
  expect(await doctor([LARGE, { hash: 2 }])).toEqual([]);
  expect(await doctor([LARGE, { hash: 2 }], '--hash')).toEqual(['hash-differs']);
  expect(await doctor([LARGE], '--hash')).toEqual([]);
});

test('--hash waits for a hash beyond the deadline of the other checks', async () => {
  expect(await doctor([LARGE, { hash: 2, hashMs: 50_000 }], '--hash')).toEqual(['hash-differs']);
});

test('--hash reports a hash that times out, and --command-timeout extends the limit', async () => {
  const fakes = [LARGE, { hash: 2, hashMs: 100_000 }];
  expect(await doctor(fakes, '--hash')).toEqual(['hash-skipped']);
  expect(await doctor(fakes, '--hash', '--command-timeout', '10s')).toEqual(['hash-differs']);
});

test('--hash reports hashes that a compaction has made incomparable', async () => {
  const fakes = [LARGE, { hash: 2, compactRevision: 5 }, { hash: 3, compactRevision: 5 }];
  expect(await doctor(fakes, '--hash')).toEqual(['hash-skipped']);
});
