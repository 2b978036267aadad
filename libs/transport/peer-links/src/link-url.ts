/**
 * From a peer URL as etcd writes it (`https://10.0.0.1:2380`, `unix://path`) to what a WebSocket dials.
 */
import { type DialUrl, parseDialUrl } from '@conclave/sockets';

export type DialTarget =
  | {
      readonly ok: true;
      /** Of the request. The socket under it is opened by `to`, so it is never `wss`. */
      readonly url: string;
      readonly to: DialUrl;
    }
  | { readonly ok: false; readonly text: string };

/** `path` is `/raft`, `/raft/snapshot` or `/link`. */
export function dialTarget(peerUrl: string, path: string): DialTarget {
  const to = parseDialUrl(peerUrl);
  return to.ok ? { ok: true, url: `ws://${to.authority}${path}`, to } : to;
}
