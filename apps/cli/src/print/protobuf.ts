/** `-w protobuf`: the bytes of the message, and no end of line. */
import {
  type Codec,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseTimeToLiveResponse,
  ResponseHeader,
  WatchResponse,
} from '@conclave/wire';
import { type Page, type Writer, type Writers, on } from './print-buffer.js';

/** Of an answer about leases etcdctl writes the header alone, and so do we. */
const header: Writer<{ readonly header: ResponseHeader | null }> = (answer, page) =>
  page.raw(ResponseHeader.encode(answer.header ?? ResponseHeader.create()));

const OWN: Writers = new Map([
  on(LeaseGrantResponse, header),
  on(LeaseKeepAliveResponse, header),
  on(LeaseTimeToLiveResponse, header),
  on(LeaseLeasesResponse, header),
  on(WatchResponse, (answer, page) => {
    // What tells one watch from another is between client and server.
    const shown = { ...answer, watchId: 0, cancelReason: '', fragment: false };
    page.raw(WatchResponse.encode(shown));
  }),
]);

export function writeProtobuf<T>(codec: Codec<T>, message: T, page: Page): void {
  const own = OWN.get(codec.typeName) as Writer<T> | undefined;
  if (own !== undefined) own(message, page);
  else page.raw(codec.encode(message));
}
