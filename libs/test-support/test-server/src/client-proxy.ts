/** A TCP proxy in front of the member's port, which can drop the connections of every protocol. */
import { once } from 'node:events';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';

const HOST = '127.0.0.1';
/** How long a client may take to close its side. A paused client never does. */
const CLOSE_MS = 1_000;

export class ClientProxy {
  targetPort = 0;
  /** Maps each client's socket to the one that leads to the member. */
  readonly #connections = new Map<Socket, Socket>();

  /** Returns the URL for clients. */
  async listen(): Promise<string> {
    const server = createServer({ noDelay: true }, (client) => this.#accept(client));
    await once(server.listen(0, HOST), 'listening');
    return `http://${HOST}:${(server.address() as AddressInfo).port}`;
  }

  /**
   * Resolves when the clients have closed their side. Otherwise a test's next write could be sent on a
   * dead connection, and would fail with an unknown outcome.
   */
  async dropConnections(): Promise<void> {
    const closing = [...this.#connections].map(async ([client, target]) => {
      const timer = setTimeout(() => client.destroy(), CLOSE_MS);
      client.unpipe(target);
      target.unpipe(client);
      target.destroy();
      await new Promise((resolve) => client.once('close', resolve).resume().end());
      clearTimeout(timer);
    });
    await Promise.all(closing);
  }

  #accept(client: Socket): void {
    const target = connect({ host: HOST, port: this.targetPort, noDelay: true });
    this.#connections.set(client, target);
    client.pipe(target).pipe(client);
    for (const socket of [client, target]) socket.on('error', () => client.destroy());
    client.on('close', () => {
      this.#connections.delete(client);
      target.destroy();
    });
  }
}
