import {
  type ChunkedMessage,
  type StatusCode,
  StreamedMessage,
  concatBytes,
  type Revision,
  type ServerCall,
  assertEq,
  fromByteString,
  sendFramed,
} from '@conclave/base';
import type { KeyGlob } from '@conclave/mvcc';
import {
  ResponseHeader,
  WatchCreateRequest,
  WatchProgressRequest,
  WatchRequest,
  WatchResponse,
} from '@conclave/wire';
import type { WatchHub, WatchPermissions, WatchSink, WatchStream } from '../types.js';

const EVERYTHING: WatchPermissions = { checkCreate: () => null, checkExisting: () => null };

/** A test client for one stream. It records the decoded responses. */
export class FakeClient implements WatchSink {
  readonly responses: WatchResponse[] = [];
  /** The number of sends before the sink reports that it is full. Null means unlimited. */
  credit: number | null = null;
  readonly stream: WatchStream;
  acceptsStreamed = false;
  /** The most bytes that a streamed response had ready at once. */
  availableBytesMax = 0;
  failure: StatusCode | null = null;
  #bytes = 0;

  sendMany?: (framed: Uint8Array, count: number) => boolean;
  /** The number of `sendMany` calls received. */
  batches = 0;

  /** If `takesMany` is set, the client implements `sendMany`. */
  constructor(
    hub: WatchHub,
    permissions = EVERYTHING,
    glob: KeyGlob | null = null,
    takesMany = false,
  ) {
    if (takesMany) {
      this.sendMany = (framed, count) => {
        const before = this.responses.length;
        const call = { send: (response: Uint8Array) => this.#receive(response) };
        const goesOn = sendFramed(call as ServerCall, framed, count);
        assertEq(
          this.responses.length - before,
          count,
          'the batch has the stated number of responses',
        );
        this.batches++;
        return goesOn;
      };
    }
    const header = (revision: Revision): Uint8Array =>
      ResponseHeader.encode({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 });
    this.stream = hub.open(this, header, permissions, glob);
  }

  get bytes(): number {
    return this.#bytes;
  }

  send(response: ChunkedMessage): boolean {
    if (!(response instanceof StreamedMessage) || response.missing === 0) {
      return this.#receive(response.join());
    }
    const chunks: Uint8Array[] = [];
    const readable = (): void => {
      this.availableBytesMax = Math.max(this.availableBytesMax, response.available);
      chunks.push(response.join());
      if (response.missing === 0) this.#receive(concatBytes(chunks));
    };
    response.open({ readable, failed() {} });
    readable();
    return true;
  }

  fail(code: StatusCode): void {
    this.failure = code;
    this.stream.close();
  }

  #receive(response: Uint8Array): boolean {
    this.#bytes += response.length;
    this.responses.push(WatchResponse.decode(response));
    if (this.credit === null) return true;
    this.credit = Math.max(0, this.credit - 1);
    return this.credit > 0;
  }

  /** Resumes reading with the given credit. */
  read(credit: number | null): void {
    this.credit = credit;
    this.stream.drained();
  }

  create(
    key: string,
    fields: Partial<Omit<WatchCreateRequest, 'key' | 'rangeEnd'>> & { rangeEnd?: string } = {},
  ): void {
    const { rangeEnd, ...rest } = fields;
    const createRequest = WatchCreateRequest.create({
      ...rest,
      key: fromByteString(key),
      rangeEnd: fromByteString(rangeEnd ?? ''),
    });
    this.stream.request({ requestUnion: { $case: 'createRequest', createRequest } });
  }

  cancel(watchId: number): void {
    this.stream.request({ requestUnion: { $case: 'cancelRequest', cancelRequest: { watchId } } });
  }

  progress(): void {
    const progressRequest = WatchProgressRequest.create();
    this.stream.request({ requestUnion: { $case: 'progressRequest', progressRequest } });
  }

  unknown(): void {
    this.stream.request(WatchRequest.create());
  }

  /** Returns the responses since the last call, one line each. */
  take(): string[] {
    return this.responses.splice(0).map(line);
  }
}

/** Formats a response's non-default fields as one line. */
export function line(response: WatchResponse): string {
  const words = [`#${response.watchId}`, `rev ${response.header?.revision ?? '?'}`];
  if (response.created) words.push('created');
  if (response.canceled) words.push('canceled');
  if (response.compactRevision !== 0) words.push(`compacted ${response.compactRevision}`);
  if (response.cancelReason !== '') words.push(`"${response.cancelReason}"`);
  if (response.fragment) words.push('fragment');
  for (const event of response.events) {
    const { kv, prevKv } = event;
    const text = (bytes: Uint8Array | undefined): string => String.fromCharCode(...(bytes ?? []));
    const change = event.type === 0 ? `=${text(kv?.value)}` : ' deleted';
    const before = prevKv === null ? '' : `(was ${text(prevKv.value)})`;
    words.push(`${text(kv?.key)}${change}${before}@${kv?.modRevision}`);
  }
  return words.join(' ');
}
