/** Converts an etcd peer URL (`https://10.0.0.1:2380`, `unix://path`) to a WebSocket target. */
import { type DialUrl, parseDialUrl } from '@conclave/sockets';

export type DialTarget =
  | {
      readonly ok: true;
      /**
       * The request URL. It is always `ws:`, because the socket, including TLS, is opened from
       * `to`.
       */
      readonly url: string;
      readonly to: DialUrl;
    }
  | { readonly ok: false; readonly text: string };

/** `path` is `/raft`, `/raft/snapshot` or `/link`. */
export function dialTarget(peerUrl: string, path: string): DialTarget {
  const to = parseDialUrl(peerUrl);
  return to.ok ? { ok: true, url: `ws://${to.authority}${path}`, to } : to;
}
