import { NO_PROBE } from '@conclave/base';
import { type Publication, encodePublishedCluster } from '../published-cluster.js';
import {
  DiscoveryError,
  DiscoveryUnavailable,
  type Registration,
  type TokenClient,
  type TokenState,
  joinCluster,
  registerIfNeeded,
} from './join.js';

/** An in-memory registry with error injection. */
class FakeToken implements TokenClient {
  size = 3;
  publication: Publication | null = null;
  readonly members: Registration[] = [];
  /** The errors for the next calls, in order. Null lets a call succeed. */
  readonly errors: (Error | null)[] = [];
  /** Lets a test register other members before a read. */
  beforeRead: (read: number) => void = () => undefined;
  #reads = 0;
  waits = 0;

  async read(): Promise<TokenState> {
    this.#fail();
    this.beforeRead(this.#reads++);
    const { size, publication } = this;
    return { size, members: [...this.members], publication, index: this.members.length };
  }

  async register(id: string, value: string): Promise<'registered' | 'exists'> {
    const exists = this.members.some((m) => m.id === id);
    if (!exists) this.members.push({ id, value });
    this.#fail();
    return exists ? 'exists' : 'registered';
  }

  async publish(): Promise<boolean> {
    return false;
  }

  async waitAfter(): Promise<void> {
    this.waits++;
    this.#fail();
  }

  close(): void {}

  #fail(): void {
    const errors = this.errors.shift() ?? null;
    if (errors !== null) throw errors;
  }
}

const SELF = { id: '1', value: 'a=http://a:1' };
const B = { id: '2', value: 'b=http://b:1' };
const C = { id: '3', value: 'c=http://c:1,c=http://c:2' };

async function join(token: FakeToken, slept: number[] = []): Promise<string> {
  const sleep = async (ms: number): Promise<void> => {
    slept.push(ms / 1_000);
  };
  const members = await joinCluster(token, SELF, { probe: NO_PROBE, sleep });
  return members.map(({ value }) => value).join();
}

test('registers, waits, and returns the first members in registration order', async () => {
  const token = new FakeToken();
  token.members.push(C);
  token.beforeRead = (read) => {
    if (read === 2) token.members.push(B, { id: '4', value: 'd=http://d:1' });
  };
  expect(await join(token)).toBe('c=http://c:1,c=http://c:2,a=http://a:1,b=http://b:1');
  expect(token.waits).toBe(1);
});

test.each([
  ['the cluster is already full', [B, C, { id: '4', value: 'd=http://d:1' }], 'cluster is full'],
  [
    'the ID is registered with another value',
    [{ id: '1', value: 'z=http://z:1' }],
    'found duplicate id',
  ],
  ['a name is duplicated', [B, { id: '4', value: 'b=http://x:1' }], 'found duplicate name: b'],
  ['a registration is invalid', [B, { id: '4', value: 'hello' }], 'invalid peer URL: "hello"'],
])('fails if %s', async (_name, members, text) => {
  const token = new FakeToken();
  token.members.push(...members);
  const ended = join(token);
  await expect(ended).rejects.toThrow(DiscoveryError);
  await expect(ended).rejects.toThrow(`discovery: ${text}`);
});

test('fails if the cluster fills up between the read and the registration', async () => {
  const token = new FakeToken();
  token.beforeRead = (read) => {
    if (read === 1) token.members.unshift(B, C, { id: '4', value: 'd=http://d:1' });
  };
  await expect(join(token)).rejects.toThrow('discovery: cluster is full');
});

test('accepts its own earlier registration while the cluster is incomplete', async () => {
  const token = new FakeToken();
  token.members.push(SELF, B);
  token.beforeRead = (read) => {
    if (read === 2) token.members.push(C);
  };
  expect(await join(token)).toContain('a=http://a:1');
});

test('reuses the registration that it made with another spelling of the URL', async () => {
  const token = new FakeToken();
  token.members.push({ ...SELF, id: 'f' }, B);
  await registerIfNeeded(token, SELF);
  token.beforeRead = (read) => {
    if (read === 3) token.members.push(C);
  };
  await join(token);
  expect(token.members.map(({ id }) => id)).toEqual(['f', '2', '3']);
});

test('accepts its earlier registration in a full token only if its directory has never run', async () => {
  const token = new FakeToken();
  token.members.push(SELF, B, C);
  const ports = { probe: NO_PROBE, sleep: async () => undefined };
  const record = jest.fn();
  const joinWith = (isRecorded: boolean) =>
    joinCluster(token, { ...SELF, registration: { isRecorded, record } }, ports);
  await expect(joinWith(false)).rejects.toThrow('discovery: found duplicate id');
  // The next start of a wiped member must fail in the same way.
  expect(record).not.toHaveBeenCalled();
  expect(await joinWith(true)).toEqual([SELF, B, C]);
});

test('accepts a retried registration after a lost response, even as the last member', async () => {
  const token = new FakeToken();
  token.members.push(B, C);
  token.errors.push(null, new DiscoveryUnavailable('the connection was lost'));
  expect(await join(token)).toContain('a=http://a:1');
});

test('backs off from 2 to 256 s, and resets after a success', async () => {
  const token = new FakeToken();
  token.members.push(B, C);
  const unavailable = new DiscoveryUnavailable('away');
  token.errors.push(...Array.from({ length: 10 }, () => unavailable), null, unavailable);
  const slept: number[] = [];
  await join(token, slept);
  expect(slept).toEqual([2, 4, 8, 16, 32, 64, 128, 256, 256, 256, 2, 3]);
});

describe('once a leader has published', () => {
  function publication(id: string, clientURLs: string[]): Publication {
    const value = encodePublishedCluster({
      clusterId: 'c1',
      origin: '0',
      members: [{ id, name: 'a', peerURLs: [], clientURLs, isLearner: false, incarnation: '0' }],
      publishedMs: 0,
      formerClusterIds: [],
      formerIncarnations: [],
    });
    return { value, createdIndex: 1, modifiedIndex: 1 };
  }

  /** Like v3 discovery, it accepts a registration that already exists. */
  function completeToken(): FakeToken {
    const token = new FakeToken();
    token.members.push(SELF, B, C);
    token.register = async () => 'registered';
    return token;
  }

  test.each([
    ['is still listed', publication('1', ['http://a:2'])],
    ['has been replaced', publication('9', [])],
    ['cannot parse the publication', { value: '{', createdIndex: 1, modifiedIndex: 1 }],
  ])('a member without data does not bootstrap again if it %s', async (_name, published) => {
    const token = completeToken();
    token.publication = published;
    await expect(join(token)).rejects.toThrow('discovery: found duplicate id');
  });

  test('an initial member that has never started can still start', async () => {
    const token = completeToken();
    token.publication = publication('1', []);
    expect(await join(token)).toContain('a=http://a:1');
  });

  test('a member that was already waiting completes the bootstrap', async () => {
    const token = new FakeToken();
    token.beforeRead = (read) => {
      if (read !== 2) return;
      token.members.push(B, C);
      token.publication = publication('1', []);
    };
    expect(await join(token)).toContain('a=http://a:1');
  });

  test.each([0, 2, 3, 4])('a recreated token starts no second cluster (read %i)', async (at) => {
    const token = new FakeToken();
    token.beforeRead = (read) => {
      if (read === at) token.publication = publication('9', ['http://a:2']);
      if (read === 3) token.members.push(B, C);
    };
    await expect(join(token)).rejects.toThrow(DiscoveryError);
  });
});

test.each([
  ['x509: certificate signed by unknown authority', expect.stringContaining('NODE_EXTRA_CA_CERTS')],
  ['request timed out', undefined],
])('advises a CA only if one is missing: %s', async (message, advice) => {
  const token = new FakeToken();
  token.size = 1;
  token.errors.push(new DiscoveryUnavailable(message));
  const log = jest.fn();
  await joinCluster(token, SELF, { probe: { ...NO_PROBE, log }, sleep: async () => undefined });
  expect(log).toHaveBeenCalledWith('warn', expect.any(String), {
    what: expect.any(String),
    error: message,
    'retry-in': '2s',
    advice,
  });
});
