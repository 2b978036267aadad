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
import { type PrintBuffer, type Writer, type Writers, on } from './print-buffer.js';

/** For lease responses, etcdctl writes only the header. */
const header: Writer<{ readonly header: ResponseHeader | null }> = (response, buffer) =>
  buffer.raw(ResponseHeader.encode(response.header ?? ResponseHeader.create()));

const CUSTOM_WRITERS: Writers = new Map([
  on(LeaseGrantResponse, header),
  on(LeaseKeepAliveResponse, header),
  on(LeaseTimeToLiveResponse, header),
  on(LeaseLeasesResponse, header),
  on(WatchResponse, (response, buffer) => {
    // etcd's client library does not expose these fields, so etcdctl omits them.
    const shown = { ...response, watchId: 0, cancelReason: '', fragment: false };
    buffer.raw(WatchResponse.encode(shown));
  }),
]);

export function writeProtobuf<T>(codec: Codec<T>, message: T, buffer: PrintBuffer): void {
  const own = CUSTOM_WRITERS.get(codec.typeName) as Writer<T> | undefined;
  if (own !== undefined) own(message, buffer);
  else buffer.raw(codec.encode(message));
}
