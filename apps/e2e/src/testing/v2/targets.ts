/** Sends the same v2 requests to a member, a gateway and etcd, and compares the responses. */
import { deepStrictEqual } from 'node:assert';
import { Agent } from 'node:http';
import {
  type HttpResult,
  type HttpRequestSpec,
  JsonStream,
  sendHttp,
} from '../clients/json-client.js';
import { until } from '../process.js';
import { type Target, DifferentialTargets } from '../etcd/differential-targets.js';
import { ETCD_3_4 } from '../etcd/releases.js';

interface Node {
  key?: string;
  ttl?: number;
  expiration?: string;
  nodes?: Node[];
}

/** A response without exact times, and with unordered lists sorted. */
export interface Comparable {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: unknown;
}

const COMPARED = ['content-type', 'x-etcd-index', 'allow', 'x-content-type-options'] as const;
/** Headers whose values differ between clusters. Only their presence is compared. */
const SEEN = ['x-etcd-cluster-id', 'x-raft-index', 'x-raft-term'] as const;

export function comparable({ status, headers, body }: HttpResult, isSorted = false): Comparable {
  const reported: Record<string, unknown> = {};
  for (const name of COMPARED) reported[name] = headers[name];
  for (const name of SEEN) reported[name] = headers[name] !== undefined;
  return { status, headers: reported, body: comparableBody(body, isSorted) };
}

export function comparableBody(body: string, isSorted = false): unknown {
  let parsed: { node?: Node; prevNode?: Node };
  try {
    parsed = JSON.parse(body) as typeof parsed;
  } catch {
    return body;
  }
  if (typeof parsed !== 'object' || parsed === null) return body;
  for (const node of [parsed.node, parsed.prevNode]) if (node !== undefined) settle(node, isSorted);
  // Comparing strings also checks the order of fields.
  return JSON.stringify(parsed);
}

/**
 * Separates the two TTLs of the random requests. The exact remaining seconds differ between stores.
 */
const TTL_LONG_S = 150_000;

function settle(node: Node, isSorted: boolean): void {
  if (node.ttl !== undefined) node.ttl = node.ttl > TTL_LONG_S ? 2 : 1;
  if (node.expiration !== undefined) {
    if (!/^\d{4}-\d\d-\d\dT[\d:]{8}(\.\d{0,8}[1-9])?Z$/.test(node.expiration)) return;
    node.expiration = 'some time';
  }
  if (node.nodes === undefined) return;
  for (const child of node.nodes) settle(child, isSorted);
  if (!isSorted) node.nodes.sort((a, b) => ((a.key ?? '') < (b.key ?? '') ? -1 : 1));
}

/** etcd uses the first value of a repeated parameter, and parses it with Go's `ParseBool`. */
function requestsSorting(path: string): boolean {
  const query = new URLSearchParams(path.slice(path.indexOf('?') + 1));
  return /^(1|t|true)$/i.test(query.get('sorted') ?? '');
}

/** The same wait request on every target. */
export class V2Wait {
  readonly request: HttpRequestSpec;
  readonly streams: readonly JsonStream[];

  constructor(request: HttpRequestSpec, endpoints: readonly string[]) {
    this.request = request;
    this.streams = endpoints.map((endpoint) => new JsonStream(endpoint, request));
  }

  /** Waits until every target has sent its response headers. */
  waitForHeaders(): Promise<void> {
    return until(`all have begun ${this.request.path}`, () =>
      this.streams.every((s) => s.status > 0),
    );
  }

  /** Returns each target's status, events, and whether its stream has ended. */
  seen(): string[][] {
    return this.streams.map(({ status, headers, lines, isOver }) => {
      const events = lines.map((line) => String(comparableBody(line)));
      // etcd sends the deletion of a watched key twice on a stream.
      const reported = events.filter((event, i) => event !== events[i - 1]);
      return [`${status} at ${headers['x-etcd-index']}`, ...reported, isOver ? 'over' : 'open'];
    });
  }

  /** Returns each target's output from the first difference, or null if all agree. */
  difference(): string[][] | null {
    const seen = this.seen();
    const longest = Math.max(...seen.map((lines) => lines.length));
    for (let i = 0; i < longest; i++) {
      if (new Set(seen.map((lines) => lines[i])).size > 1) {
        return seen.map((lines) => lines.slice(i, i + 3));
      }
    }
    return null;
  }

  get isOver(): boolean {
    return this.streams.every((stream) => stream.isOver);
  }

  close(): void {
    for (const stream of this.streams) stream.close();
  }
}

export class V2Targets {
  readonly targets: DifferentialTargets;
  readonly endpoints: readonly string[];
  readonly #agents: readonly Agent[];

  private constructor(targets: DifferentialTargets) {
    this.targets = targets;
    this.endpoints = targets.all.map((target: Target) =>
      target.client.endpoint.replace('http://', ''),
    );
    this.#agents = targets.all.map(() => new Agent({ keepAlive: true, maxSockets: 1 }));
  }

  static async start(): Promise<V2Targets> {
    const made = new V2Targets(await DifferentialTargets.start(['--enable-v2=true'], [ETCD_3_4]));
    await made.#align();
    return made;
  }

  /** Brings all stores to the same index, because each starts at a different one. */
  async #align(): Promise<void> {
    const indexes = async (): Promise<number[]> => {
      const answers = await this.sendToAll({ method: 'GET', path: '/v2/keys' });
      return answers.map(({ headers }) => Number(headers['x-etcd-index']));
    };
    const now = await indexes();
    const top = Math.max(...now);
    for (const [i, index] of now.entries()) {
      for (let at = index; at < top; at++) {
        await this.#sendTo(i, { method: 'PUT', path: '/v2/keys/aligned', body: '' });
      }
    }
    await this.sendToAll({ method: 'PUT', path: '/v2/keys/aligned', body: '' });
  }

  #sendTo(i: number, request: HttpRequestSpec): Promise<HttpResult> {
    const agent = this.#agents[i] as Agent;
    return sendHttp(this.endpoints[i] as string, { ...request, agent });
  }

  /** Returns one response per target, in the order of `endpoints`. */
  sendToAll(request: HttpRequestSpec): Promise<HttpResult[]> {
    return Promise.all(this.endpoints.map((_, i) => this.#sendTo(i, request)));
  }

  /** Fails unless all targets return the same response, and returns etcd's. */
  async expectSame(request: HttpRequestSpec, note: string): Promise<HttpResult> {
    const answers = await this.sendToAll(request);
    const isSorted = requestsSorting(request.path);
    const etcd = this.targets.all.findIndex((target) => target.name === 'etcd');
    const theirs = answers[etcd] as HttpResult;
    const wanted = comparable(theirs, isSorted);
    for (const [i, response] of answers.entries()) {
      const { name } = this.targets.all[i] as Target;
      const named = { note, request, name };
      deepStrictEqual({ ...named, ...comparable(response, isSorted) }, { ...named, ...wanted });
    }
    return theirs;
  }

  wait(request: HttpRequestSpec): V2Wait {
    return new V2Wait(request, this.endpoints);
  }

  async stop(): Promise<void> {
    for (const agent of this.#agents) agent.destroy();
    await this.targets.stop();
  }
}
