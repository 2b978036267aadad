import { BACKUP_POSITION, type Metadata } from '@conclave/base';
import { type Client, ClientError } from '@conclave/sdk';
import { type Piece, backupPieces, snapshotPieces } from './pieces.js';

const FILE = Uint8Array.from({ length: 2_500 }, (_, i) => i % 251);
const PIECE_BYTES = 1_000;
const AWAY = new ClientError('unavailable', 'connection lost');
const signal = new AbortController().signal;
const pauses: number[] = [];
const pause = (ms: number): Promise<void> => {
  pauses.push(ms);
  return Promise.resolve();
};

async function joined(pieces: AsyncIterable<Piece>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const { bytes } of pieces) parts.push(bytes);
  return Buffer.concat(parts);
}

/** Answers pieces of the file, but for what `failures` have left to say. */
function reader(failures: readonly ClientError[]): Pick<Client, 'request'> {
  const left = [...failures];
  const request = (_method: unknown, { offset }: { offset: number }): Promise<unknown> => {
    const failure = offset > 0 ? left.shift() : undefined;
    if (failure !== undefined) return Promise.reject(failure);
    const bytes = FILE.subarray(offset, offset + PIECE_BYTES);
    return Promise.resolve({ bytes, totalBytes: FILE.length });
  };
  return { request } as unknown as Pick<Client, 'request'>;
}

beforeEach(() => void (pauses.length = 0));

const asked = { memberID: 1n, name: 'x' };

test('a download goes on behind breaks, and waits longer from try to try', async () => {
  const pieces = backupPieces(reader([AWAY, AWAY]), asked, signal, pause);
  expect((await joined(pieces)).equals(FILE)).toBe(true);
  expect(pauses).toEqual([200, 400]);
});

test('what does not pass ends it at once, and what passes at last', async () => {
  const denied = new ClientError('permission-denied', 'no');
  await expect(joined(backupPieces(reader([denied]), asked, signal, pause))).rejects.toBe(denied);
  expect(pauses).toEqual([]);
  const never = new Array<ClientError>(20).fill(AWAY);
  await expect(joined(backupPieces(reader(never), asked, signal, pause))).rejects.toBe(AWAY);
  expect(pauses).toHaveLength(7);
});

test('a snapshot names itself at its beginning, and its rest is asked for by that name', async () => {
  const bytes = Buffer.from(`pages{"id":"abc123","more":1}${'x'.repeat(100)}`);
  const places: (string | undefined)[] = [];
  async function* requestStream(
    _method: unknown,
    _message: unknown,
    { metadata }: { metadata?: Metadata },
  ): AsyncGenerator<{ blob: Uint8Array; remainingBytes: number }> {
    const place = metadata?.get(BACKUP_POSITION);
    places.push(place);
    const from = Number(place?.split(':')[1] ?? 0);
    const to = place === undefined ? 40 : bytes.length;
    yield await Promise.resolve({ blob: bytes.subarray(from, to), remainingBytes: 0 });
    if (to < bytes.length) throw AWAY;
  }
  const client = { requestStream } as unknown as Pick<Client, 'requestStream'>;
  expect((await joined(snapshotPieces(client, signal, pause))).equals(bytes)).toBe(true);
  expect(places).toEqual([undefined, 'abc123:40']);
});
