/** `-w protobuf`: the encoded message, without a newline. */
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

/** For lease responses, etcdctl writes only the header. */
const header: Writer<{ readonly header: ResponseHeader | null }> = (answer, page) =>
  page.raw(ResponseHeader.encode(answer.header ?? ResponseHeader.create()));

const OWN: Writers = new Map([
  on(LeaseGrantResponse, header),
  on(LeaseKeepAliveResponse, header),
  on(LeaseTimeToLiveResponse, header),
  on(LeaseLeasesResponse, header),
  on(WatchResponse, (answer, page) => {
    // etcd's client library does not expose these fields, so etcdctl omits them.
    const shown = { ...answer, watchId: 0, cancelReason: '', fragment: false };
    page.raw(WatchResponse.encode(shown));
  }),
]);

export function writeProtobuf<T>(codec: Codec<T>, message: T, page: Page): void {
  const own = OWN.get(codec.typeName) as Writer<T> | undefined;
  if (own !== undefined) own(message, page);
  else page.raw(codec.encode(message));
}
