/**
 * A client that knows only the reference: it follows the documented retry rule. Its clock is wrong, its
 * network loses responses, and a proxy repeats its requests without its knowledge.
 */
import { type Random, formatSessionUuid } from '@conclave/base';
import type { History } from './history.js';
import { HttpConnections, NO_REPLY, type Reply, type Request } from './http-connection.js';
import { type Site, pause } from './site.js';

export interface Result extends Reply {
  readonly code: string;
  readonly etag: number;
  /** When the last attempt was sent. */
  readonly sentMs: number;
}

const CLOCK_ERRORS_MS = [0, 2_000, 3_600_000, -86_400_000];
const TIME_PROBE = { 'write-id': 'ffffffff-ffff-7fff-bfff-ffffffffffff', 'if-match': '"1"' };
/** Far longer than any fault lasts. */
const RETRY_MS_MAX = 90_000;
/** Longer than the shortest TTL. */
const LOST_RESPONSE_MS = 3_000;

function mustRepeat(status: number): boolean {
  return [0, 408, 429].includes(status) || (status >= 500 && status !== 501 && status !== 507);
}

function errorOf({ status, text }: Reply): { code?: string; writeIdTime?: number } {
  return status >= 400 && text.startsWith('{') ? (JSON.parse(text) as object) : {};
}

export class ServiceClient {
  readonly random: Random;
  readonly #site: Site;
  readonly #history: History;
  readonly #connections: HttpConnections;
  readonly #login: Site['logins'][number];
  readonly #duplicates: Promise<unknown>[] = [];
  #clockErrorMs: number;

  constructor(site: Site, history: History, index: number, random: Random) {
    this.random = random;
    this.#site = site;
    this.#history = history;
    this.#connections = new HttpConnections(site, index % 2 === 1);
    this.#login = site.logins[index % site.logins.length] as Site['logins'][number];
    this.#clockErrorMs = random.pick(CLOCK_ERRORS_MS);
  }

  async learnTime(): Promise<void> {
    const reply = await this.repeat({
      method: 'DELETE',
      path: '/api/keys/app/x',
      headers: TIME_PROBE,
    });
    const { writeIdTime } = errorOf(reply);
    if (writeIdTime === undefined) this.#history.report(4, `no valid time in ${reply.text}`);
    this.#clockErrorMs = (writeIdTime ?? Date.now()) - Date.now();
  }

  async close(): Promise<void> {
    await Promise.all(this.#duplicates);
    this.#connections.close();
  }

  withWriteId(request: Request): Request {
    const digits = Array.from({ length: 19 }, () => this.random.below(16).toString(16)).join('');
    const id = formatSessionUuid(Date.now() + this.#clockErrorMs, digits);
    return { ...request, headers: { ...request.headers, 'write-id': id } };
  }

  async write(request: Request): Promise<Result> {
    for (;;) {
      const result = await this.repeat(this.withWriteId(request));
      if (result.code !== 'not-applied') return result;
    }
  }

  /** Repeats a read, a renewal or a write with an ID until it has a final status. */
  async repeat(request: Request): Promise<Result> {
    const { random } = this;
    for (const endMs = performance.now() + RETRY_MS_MAX; ; await pause(100)) {
      if (random.chance(0.15)) {
        const delayMs = random.pick([0, 0, 20, LOST_RESPONSE_MS]);
        this.#duplicates.push(pause(delayMs).then(() => this.once(request)));
      }
      const result = await this.once(random.chance(0.1) ? { ...request, upload: 'slow' } : request);
      const isLost = random.chance(request.path.includes('ttl=2') ? 0.25 : 0.05);
      if (isLost) await pause(request.path.includes('ttl=2') ? LOST_RESPONSE_MS : 0);
      else if (!mustRepeat(result.status)) return result;
      if (performance.now() < endMs) continue;
      this.#history.report(
        4,
        `the retries of ${request.method} ${request.path} do not end: ${result.text}`,
      );
      return { ...result, ...NO_REPLY };
    }
  }

  /** Sends one attempt to any server. A rejected token is replaced, and counts as no response. */
  async once(request: Request): Promise<Result> {
    const credentials = await this.#login(false);
    const sentMs = performance.now();
    const server = this.random.below(this.#site.serverCount);
    const headers = { ...credentials, ...request.headers };
    let reply = await this.#connections.send(server, { ...request, headers });
    const isRejected = reply.status === 401 || reply.text.includes('revision of auth store is old');
    if (isRejected && credentials['authorization']?.startsWith('Bearer')) {
      await this.#login(true);
      reply = NO_REPLY;
    }
    const code = String(errorOf(reply).code ?? '');
    this.#history.seen.add(String(reply.status)).add(code);
    if ([401, 403, 500].includes(reply.status)) {
      this.#history.report(
        4,
        `${request.method} ${request.path} got ${reply.status} ${reply.text}`,
      );
    }
    return { ...reply, code, etag: Number(reply.headers.etag?.slice(1, -1) ?? 0), sentMs };
  }
}
