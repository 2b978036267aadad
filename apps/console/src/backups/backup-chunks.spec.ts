import { BACKUP_POSITION, type Metadata } from '@conclave/base';
import { type Client, ClientError } from '@conclave/sdk';
import { type BackupChunk, backupChunks, snapshotChunks } from './backup-chunks.js';

const FILE = Uint8Array.from({ length: 2_500 }, (_, i) => i % 251);
const CHUNK_BYTES = 1_000;
const UNAVAILABLE = new ClientError('unavailable', 'connection lost');
const signal = new AbortController().signal;
const pauses: number[] = [];
const pause = (ms: number): Promise<void> => {
  pauses.push(ms);
  return Promise.resolve();
};

async function joined(chunks: AsyncIterable<BackupChunk>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const { bytes } of chunks) parts.push(bytes);
  return Buffer.concat(parts);
}

/** Serves the file in chunks. After the first chunk, it fails once with each of `failures`. */
function reader(failures: readonly ClientError[]): Pick<Client, 'request'> {
  const left = [...failures];
  const request = (_method: unknown, { offset }: { offset: number }): Promise<unknown> => {
    const failure = offset > 0 ? left.shift() : undefined;
    if (failure !== undefined) return Promise.reject(failure);
    const bytes = FILE.subarray(offset, offset + CHUNK_BYTES);
    return Promise.resolve({ bytes, totalBytes: FILE.length });
  };
  return { request } as unknown as Pick<Client, 'request'>;
}

beforeEach(() => void (pauses.length = 0));

const backupFile = { memberID: 1n, name: 'x' };

test('resumes a download with exponential backoff', async () => {
  const chunks = backupChunks(reader([UNAVAILABLE, UNAVAILABLE]), backupFile, signal, pause);
  expect((await joined(chunks)).equals(FILE)).toBe(true);
  expect(pauses).toEqual([200, 400]);
});

test('fails immediately on a permanent error, and eventually on a transient one', async () => {
  const denied = new ClientError('permission-denied', 'no');
  await expect(joined(backupChunks(reader([denied]), backupFile, signal, pause))).rejects.toBe(
    denied,
  );
  expect(pauses).toEqual([]);
  const never = new Array<ClientError>(20).fill(UNAVAILABLE);
  await expect(joined(backupChunks(reader(never), backupFile, signal, pause))).rejects.toBe(
    UNAVAILABLE,
  );
  expect(pauses).toHaveLength(7);
});

test('resumes a snapshot by the ID in its header', async () => {
  const bytes = Buffer.from(`pages{"id":"abc123","more":1}${'x'.repeat(100)}`);
  const positions: (string | undefined)[] = [];
  async function* requestStream(
    _method: unknown,
    _message: unknown,
    { metadata }: { metadata?: Metadata },
  ): AsyncGenerator<{ blob: Uint8Array; remainingBytes: number }> {
    const position = metadata?.get(BACKUP_POSITION);
    positions.push(position);
    const from = Number(position?.split(':')[1] ?? 0);
    const to = position === undefined ? 40 : bytes.length;
    yield await Promise.resolve({ blob: bytes.subarray(from, to), remainingBytes: 0 });
    if (to < bytes.length) throw UNAVAILABLE;
  }
  const client = { requestStream } as unknown as Pick<Client, 'requestStream'>;
  expect((await joined(snapshotChunks(client, signal, pause))).equals(bytes)).toBe(true);
  expect(positions).toEqual([undefined, 'abc123:40']);
});
