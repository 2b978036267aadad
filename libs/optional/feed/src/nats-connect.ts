/** Opens a connection to NATS, whether the server expects the TLS handshake before or after its greeting. */
import {
  type NatsConnection,
  type NodeConnectionOptions,
  TimeoutError,
  connect,
} from '@nats-io/transport-node';
import { accessOptions } from './nats-access.js';
import type { FeedOptions } from './options.js';

export interface Connected {
  readonly nc: NatsConnection;
  /** The client keeps this order when it reconnects. */
  readonly isHandshakeFirst: boolean;
}

/** A server with `handshake_first` sends nothing before the handshake, so the ordinary attempt times out. */
export async function connectToNats(
  options: FeedOptions,
  settings: NodeConnectionOptions,
): Promise<Connected> {
  const ordinary = { ...accessOptions(options, false), ...settings };
  const servers = [ordinary.servers ?? []].flat();
  try {
    return { nc: await connect(ordinary), isHandshakeFirst: false };
  } catch (error) {
    const isSilent = error instanceof TimeoutError;
    // The client reports only the error of the last server that it tried.
    if (!isSilent && servers.length === 1) throw error;
    try {
      const nc = await connect({ ...accessOptions(options, true), ...settings });
      return { nc, isHandshakeFirst: true };
    } catch (second) {
      if (!isSilent) throw error;
      const reason = second instanceof TimeoutError ? 'timeout' : (second as Error).message;
      throw new Error(
        `no greeting from ${servers.join(', ')} within ${settings.timeout} ms, and starting ` +
          `with the TLS handshake (handshake_first) failed too: ${reason}`,
      );
    }
  }
}
