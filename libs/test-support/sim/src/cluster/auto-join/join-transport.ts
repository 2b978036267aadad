/** Carries the requests of automatic joining over the simulated network, in the production encoding. */
import { assert } from '@conclave/base';
import {
  type JoinHandler,
  type JoinReply,
  type JoinTransport,
  decodeJoinRequest,
  decodeJoinResponse,
  encodeJson,
} from '@conclave/recovery';
import type { Network } from '../network/network.js';
import type { Host } from '../processes/host.js';

export interface JoinTarget {
  readonly host: Host;
  /** Null while nothing listens on the peer port. */
  readonly joinHandler: JoinHandler | null;
}

export interface JoinNetwork {
  readonly network: Network;
  /** Returns the machine that a request to `url` reaches, which may be the wrong one. */
  resolve(url: string): JoinTarget | undefined;
}

export function joinTransport({ network, resolve }: JoinNetwork, host: Host): JoinTransport {
  return {
    send(urls, request, timeoutMs, done) {
      let isOver = false;
      const finish = (reply: JoinReply): void => {
        if (isOver) return;
        isOver = true;
        done(reply);
      };
      const unreachable = (error: string) => (): void => finish({ type: 'unreachable', error });
      host.after(timeoutMs, unreachable('timed out'));
      const target = resolve(urls[0] ?? '');
      if (target?.joinHandler == null) {
        if (target !== undefined && network.isBlocked(host, target.host)) return;
        return host.after(2 * network.latencyMs(), unreachable('connection refused'));
      }
      const { generation } = host;
      const received = decodeJoinRequest(encodeJson(request));
      assert(received !== null, 'a join request can be decoded');
      network.send(host, target.host, network.latencyMs(), false, () => {
        target.joinHandler?.(received, (response) => {
          const reply = decodeJoinResponse(encodeJson(response));
          assert(reply !== null, 'a join response can be decoded');
          if (host.generation !== generation) return;
          network.send(target.host, host, network.latencyMs(), false, () => finish(reply));
        });
      });
    },
  };
}
