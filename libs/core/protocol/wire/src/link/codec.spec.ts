import { Random, crc32c } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import {
  DecodeError,
  LINK_FRAGMENT_BYTES_MAX,
  type LinkFrame,
  type OpenFrame,
  decodeLinkFrames,
  encodeLinkFrames,
  fitsOpenFrame,
  sizeOfLinkFrame,
} from '../index.js';

const MAX_ID = 2n ** 64n - 1n;
const CHUNK = new Uint8Array(1000).fill(3);
const OPEN: OpenFrame = {
  type: 'open',
  callId: 2 ** 32 - 1,
  method: '/etcdserverpb.KV/Put',
  metadata: new Map([
    ['token', 'a.1'],
    ['trace-bin', '\u00ff\u0000\u0080'],
  ]),
  timeoutMs: 0,
};

const FRAMES: LinkFrame[] = [
  {
    type: 'hello',
    role: 'member',
    clusterId: MAX_ID,
    from: 1n,
    to: 2n,
    incarnation: MAX_ID,
    session: 2n ** 63n,
    feature: 3,
    name: 'größe',
    peerURLs: ['http://127.0.0.1:2380', 'unix://localhost:m1'],
  },
  {
    type: 'hello-answer',
    clusterId: MAX_ID,
    memberId: 2n,
    incarnation: 9n,
    feature: 0,
    name: '',
  },
  { type: 'refusal', code: 'stopping', text: 'the member stops' },
  {
    type: 'refusal',
    code: 'removed',
    text: '',
    timeline: { committed: { index: 9, term: 2, id: 2 ** 52 - 1 }, matchId: null, isForked: false },
  },
  OPEN,
  { ...OPEN, callId: 1, timeoutMs: null, metadata: new Map() },
  { type: 'data', callId: 1, fragment: new Uint8Array(0), last: true },
  { type: 'data', callId: 1, fragment: new Uint8Array(LINK_FRAGMENT_BYTES_MAX), last: false },
  { type: 'half-close', callId: 300 },
  { type: 'head', headersIndex: 15, method: OPEN.method, metadata: OPEN.metadata },
  {
    type: 'unary',
    callId: 2 ** 32 - 1,
    headersIndex: 15,
    timeoutMs: 0,
    writeSequence: { sequence: 2 ** 40, lowest: 1, address: '10.0.0.7:1' },
    message: Uint8Array.of(1, 2),
  },
  {
    type: 'unary',
    callId: 1,
    headersIndex: 0,
    timeoutMs: null,
    writeSequence: null,
    message: new Uint8Array(0),
  },
  { type: 'answer', callId: 1, message: Uint8Array.of(3) },
  { type: 'client-hello', frames: 2, name: '@conclave/client 1.2.3' },
  { type: 'welcome', frames: 2, callsMax: 2 ** 32 - 1, version: '1.2.3' },
  { type: 'cancel', callId: 1 },
  { type: 'end', callId: 1, status: 14, message: 'etcdserver: no leader' },
  { type: 'credit', callId: 1, bytes: 2 ** 31 - 1 },
  { type: 'ping', token: Number.MAX_SAFE_INTEGER },
  { type: 'pong', token: 0 },
  {
    type: 'members',
    term: 5,
    leaderId: 2n,
    appliedTerm: 0,
    appliedIndex: 0,
    members: [{ id: 1n, name: 'without an index', linkUrls: [], learner: false }],
  },
  {
    type: 'members',
    term: 5,
    leaderId: 0n,
    appliedTerm: 4,
    appliedIndex: Number.MAX_SAFE_INTEGER,
    members: [
      { id: 1n, name: 'a', linkUrls: ['http://127.0.0.1:2380', 'unix:///x'], learner: false },
      { id: MAX_ID, name: '', linkUrls: [], learner: true },
    ],
  },
  {
    type: 'members',
    term: 5,
    leaderId: 2n,
    appliedTerm: 5,
    appliedIndex: 9,
    members: [],
    commitDelayMs: 200,
    timeline: { origin: 5, appliedIndex: 9, epochs: [{ index: 4, id: 5 }] },
  },
  {
    type: 'snapshot-begin',
    snapshotId: MAX_ID,
    meta: {
      index: 7,
      term: 2,
      confState: {
        voters: [1n],
        learners: [],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      },
    },
    format: 1,
    clusterId: MAX_ID,
    feature: 3,
  },
  { type: 'snapshot-chunk', snapshotId: 1n, number: 2, crc: crc32c(CHUNK), data: CHUNK },
  { type: 'snapshot-end', snapshotId: 1n, chunks: 3, rows: 9, bytes: 2001, crc: 2 ** 32 - 1 },
  { type: 'snapshot-ack', snapshotId: 1n, state: 'refused', next: 2, credit: 4, text: 'busy' },
];

function decodeError(bytes: Uint8Array | readonly number[]): string {
  try {
    decodeLinkFrames(Uint8Array.from(bytes));
  } catch (error) {
    expect(error).toBeInstanceOf(DecodeError);
    return (error as Error).message;
  }
  return 'none';
}

describe('link frames', () => {
  test.each(FRAMES.map((frame) => [frame.type, frame] as const))('round-trips %s', (_, frame) => {
    expect(decodeLinkFrames(encodeLinkFrames([frame]))).toEqual([frame]);
  });

  test('preserves the order of a batch', () => {
    expect(decodeLinkFrames(encodeLinkFrames(FRAMES))).toEqual(FRAMES);
    expect(decodeLinkFrames(encodeLinkFrames([]))).toEqual([]);
  });

  test('keeps data frames within 64 KiB and estimates their size', () => {
    const frame = FRAMES.find((f) => f.type === 'data' && f.fragment.length > 0) as LinkFrame;
    const bytes = encodeLinkFrames([{ ...frame, callId: 2 ** 32 - 1 } as LinkFrame]);
    expect(bytes.length).toBeLessThanOrEqual(65_536);
    for (const f of FRAMES) {
      expect(encodeLinkFrames([f]).length - 1).toBeLessThanOrEqual(sizeOfLinkFrame(f) + 64);
    }
  });

  test('rejects a batch that is truncated inside a frame', () => {
    const bytes = encodeLinkFrames(FRAMES.filter((f) => f.type !== 'data'));
    for (let n = 0; n < bytes.length; n++) {
      try {
        expect(decodeLinkFrames(bytes.subarray(0, n)).length).toBeLessThan(FRAMES.length);
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError);
      }
    }
  });

  test('rejects an unknown format or type', () => {
    expect(decodeError([2])).toBe('link frame: unsupported format 2 (expected 1)');
    expect(decodeError([1, 0])).toBe('link frame: unknown frame type 0');
    expect(decodeError([1, 99])).toBe('link frame: unknown frame type 99');
    expect(decodeError([])).toBe('link frame: unexpected end of input');
  });

  test('rejects values that are out of range', () => {
    expect(decodeError([1, 7, 0])).toBe('link frame: call ID must not be 0');
    expect(decodeError([1, 7, 0x80, 0x80, 0x80, 0x80, 0x10])).toBe(
      'link frame: number exceeds 4294967295',
    );
    expect(decodeError([1, 7, 0x81, 0x00])).toBe('link frame: overlong varint');
    expect(decodeError([1, 9, 1, 17, 0])).toBe('link frame: unknown status 17');
    expect(decodeError([1, 10, 1, 0])).toBe('link frame: credit must not be 0');
    expect(decodeError([1, 24, 1, 0, 0, 5, 5])).toBe(
      'link frame: the lowest sequence number must be at least 1',
    );
    expect(decodeError([1, 20, 1, 16, 0, 0])).toBe('link frame: unknown head 16');
    expect(decodeError([1, 22, 0, 0])).toBe('link frame: the call frame version must not be 0');
    expect(decodeError([1, 23, 1, 0, 0])).toBe('link frame: the call limit must not be 0');
    expect(decodeError([1, 3, 10, 0])).toBe('link frame: unknown refusal 10');
    expect(decodeError([1, 5, 1, 0x80, 0x80, 0x04])).toMatch(/^link frame: length 65536 exceeds/);
    expect(decodeError([1, 5, 1, 5, 1])).toBe('link frame: unexpected end of input');
    expect(decodeError([1, 13, 1, ...Array(8).fill(0), 0x7f])).toMatch(
      /count exceeds the remaining input/,
    );
  });

  test('rejects a role that does not match the member ID', () => {
    const hello = FRAMES[0] as LinkFrame & { type: 'hello' };
    expect(decodeError(encodeLinkFrames([{ ...hello, from: 0n }]))).toMatch(/role/);
    expect(decodeError(encodeLinkFrames([{ ...hello, role: 'gateway' }]))).toMatch(/role/);
  });

  test('verifies the checksum of a snapshot chunk', () => {
    const chunk = FRAMES.find((f) => f.type === 'snapshot-chunk') as LinkFrame;
    const bytes = encodeLinkFrames([chunk]);
    bytes[bytes.length - 1] = 0;
    expect(decodeError(bytes)).toBe('link frame: checksum mismatch in snapshot chunk 2');
  });

  test('limits the metadata of a call', () => {
    const many = new Map(Array.from({ length: 101 }, (_, i) => [`k${i}`, 'v']));
    expect(fitsOpenFrame(OPEN.method, OPEN.metadata)).toBe(true);
    expect(fitsOpenFrame(OPEN.method, many)).toBe(false);
    expect(fitsOpenFrame('m'.repeat(1025), OPEN.metadata)).toBe(false);
    const large = new Map([['k', 'x'.repeat(32 * 1024)]]);
    expect(fitsOpenFrame(OPEN.method, large)).toBe(false);
    expect(decodeError(encodeLinkFrames([{ ...OPEN, metadata: many }]))).toMatch(
      /number exceeds 100/,
    );
    expect(decodeError(encodeLinkFrames([{ ...OPEN, metadata: large }]))).not.toBe('none');
    const sum = new Map([...'abc'].map((k) => [k, k.repeat(16_000)]));
    expect(decodeError(encodeLinkFrames([{ ...OPEN, metadata: sum }]))).toMatch(
      /metadata too large/,
    );
    expect(decodeError([1, 4, 1, 1, 0x6d, 0, 2, 1, 0x61, 0, 1, 0x61, 0])).toMatch(
      /duplicate metadata name/,
    );
  });

  test('rounds a timeout up and clamps it to 0', () => {
    const timeouts = [0.2, -5, 1e9].map((timeoutMs) => ({ ...OPEN, timeoutMs }));
    const got = decodeLinkFrames(encodeLinkFrames(timeouts)) as OpenFrame[];
    expect(got.map((frame) => frame.timeoutMs)).toEqual([1, 0, 1e9]);
  });

  test('truncates an oversized status message', () => {
    const message = 'é'.repeat(40_000);
    const [end] = decodeLinkFrames(
      encodeLinkFrames([{ type: 'end', callId: 1, status: 2, message }]),
    );
    expect(message.startsWith((end as { message: string }).message)).toBe(true);
  });

  test('encodes only the member URLs that fit', () => {
    const long = `unix://${'x'.repeat(1_024)}`;
    const linkUrls = [long, ...Array.from({ length: 128 }, (_, i) => `http://h:${i}`)];
    const member = { id: 1n, name: 'm', linkUrls, learner: false };
    const frame: LinkFrame = {
      type: 'members',
      term: 1,
      leaderId: 1n,
      appliedTerm: 1,
      appliedIndex: 9,
      members: [member],
    };
    expect(decodeLinkFrames(encodeLinkFrames([frame]))).toEqual([
      { ...frame, members: [{ ...member, linkUrls: linkUrls.slice(1, 65) }] },
    ]);
  });

  test('throws only DecodeError for corrupted input', () => {
    const seed = testSeed(process.env);
    const random = new Random(seed);
    const good = FRAMES.filter((f) => f.type !== 'data').map((f) => encodeLinkFrames([f]));
    for (let round = 0; round < 20_000; round++) {
      const bytes = random.pick(good).slice();
      for (let i = random.below(3); i >= 0; i--)
        bytes[random.below(bytes.length)] = random.below(256);
      try {
        decodeLinkFrames(bytes.subarray(0, 1 + random.below(bytes.length)));
        decodeLinkFrames(bytes);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw new Error(`SEED=${seed}`, { cause: error });
      }
    }
  });
});
