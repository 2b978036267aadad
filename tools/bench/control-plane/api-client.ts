/** A JSON client for the Kubernetes API, for loads at which kubectl would be the bottleneck. */
import type { IncomingMessage } from 'node:http';
import * as https from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export class ApiClient {
  readonly #agent: https.Agent;

  constructor(
    readonly url: string,
    tls: https.AgentOptions,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {
    this.#agent = new https.Agent({ ...tls, keepAlive: true });
  }

  /** Returns the body of the response. Rejects unless the request succeeded. */
  async send(method: string, path: string, body?: object): Promise<string> {
    return text(await this.#open(method, path, body));
  }

  /** Yields events until the server ends the watch. */
  async *watch<T>(path: string): AsyncGenerator<{ type: string; object: T }> {
    for await (const line of createInterface(await this.#open('GET', path))) {
      yield JSON.parse(line) as { type: string; object: T };
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  async #open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const options = {
      method,
      agent: this.#agent,
      headers: { ...this.headers, 'content-type': type },
    };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      https
        .request(this.url + path, options, resolve)
        .on('error', reject)
        .end(JSON.stringify(body));
    });
    if (response.statusCode! < 300) return response;
    throw new Error(`${method} ${path}: ${await text(response)}`);
  }
}
