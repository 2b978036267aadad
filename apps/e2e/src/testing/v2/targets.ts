/** A member, a gateway and Debian's etcd, asked the same over their v2 API; and what must be equal of their answers. */
import { deepStrictEqual } from 'node:assert';
import { Agent } from 'node:http';
import { type JsonAnswer, type JsonQuestion, JsonStream, ask } from '../clients/json-client.js';
import { until } from '../process.js';
import { type World, Worlds } from '../etcd/differential-targets.js';

interface Node {
  key?: string;
  ttl?: number;
  expiration?: string;
  nodes?: Node[];
}

/** What is compared: no times to the millisecond, no order where there is none. */
export interface Comparable {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: unknown;
}

const COMPARED = ['content-type', 'x-etcd-index', 'allow', 'x-content-type-options'] as const;
/** There or not; what they say is each store's own. */
const SEEN = ['x-etcd-cluster-id', 'x-raft-index', 'x-raft-term'] as const;

export function comparable({ status, headers, body }: JsonAnswer, isSorted = false): Comparable {
  const told: Record<string, unknown> = {};
  for (const name of COMPARED) told[name] = headers[name];
  for (const name of SEEN) told[name] = headers[name] !== undefined;
  return { status, headers: told, body: comparableBody(body, isSorted) };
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
  // The order of fields is part of it.
  return JSON.stringify(parsed);
}

/** Between the two long TTLs that random requests have: seconds end at other moments in each store. */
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

/** The same wait in every world. */
export class V2Wait {
  readonly question: JsonQuestion;
  readonly streams: readonly JsonStream[];

  constructor(question: JsonQuestion, endpoints: readonly string[]) {
    this.question = question;
    this.streams = endpoints.map((endpoint) => new JsonStream(endpoint, question));
  }

  /** Every world has answered that it waits, or why not. */
  begun(): Promise<void> {
    return until(`all have begun ${this.question.path}`, () =>
      this.streams.every((s) => s.status > 0),
    );
  }

  /** What came so far in each world: head, events, and whether it is over. */
  seen(): string[][] {
    return this.streams.map(({ status, headers, lines, isOver }) => {
      const events = lines.map((line) => String(comparableBody(line)));
      // etcd tells a stream twice that what it watches was deleted.
      const told = events.filter((event, i) => event !== events[i - 1]);
      return [`${status} at ${headers['x-etcd-index']}`, ...told, isOver ? 'over' : 'open'];
    });
  }

  /** What the worlds saw differently, from the first difference on; null: they agree. */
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

export class V2Worlds {
  readonly worlds: Worlds;
  readonly endpoints: readonly string[];
  readonly #agents: readonly Agent[];

  private constructor(worlds: Worlds) {
    this.worlds = worlds;
    this.endpoints = worlds.all.map((world: World) => world.client.endpoint.replace('http://', ''));
    this.#agents = worlds.all.map(() => new Agent({ keepAlive: true, maxSockets: 1 }));
  }

  static async start(): Promise<V2Worlds> {
    const made = new V2Worlds(await Worlds.start(['--enable-v2=true']));
    await made.#align();
    return made;
  }

  /** Each store begins at an index of its own; from here on they go together. */
  async #align(): Promise<void> {
    const indexes = async (): Promise<number[]> => {
      const answers = await this.ask({ method: 'GET', path: '/v2/keys' });
      return answers.map(({ headers }) => Number(headers['x-etcd-index']));
    };
    const now = await indexes();
    const top = Math.max(...now);
    for (const [i, index] of now.entries()) {
      for (let at = index; at < top; at++) {
        await this.#askOne(i, { method: 'PUT', path: '/v2/keys/aligned', body: '' });
      }
    }
    await this.ask({ method: 'PUT', path: '/v2/keys/aligned', body: '' });
  }

  #askOne(i: number, question: JsonQuestion): Promise<JsonAnswer> {
    const agent = this.#agents[i] as Agent;
    return ask(this.endpoints[i] as string, { ...question, agent });
  }

  /** The answers in the order of `worlds.all`. */
  ask(question: JsonQuestion): Promise<JsonAnswer[]> {
    return Promise.all(this.endpoints.map((_, i) => this.#askOne(i, question)));
  }

  /** Fails unless all answer the same; answers what etcd did. */
  async same(question: JsonQuestion, note: string): Promise<JsonAnswer> {
    const answers = await this.ask(question);
    const isSorted = /[?&]sorted=(true|1|T)\b/.test(question.path);
    const etcd = this.worlds.all.findIndex((world) => world.name === 'etcd');
    const theirs = answers[etcd] as JsonAnswer;
    const wanted = comparable(theirs, isSorted);
    for (const [i, answer] of answers.entries()) {
      const { name } = this.worlds.all[i] as World;
      const named = { note, question, name };
      deepStrictEqual({ ...named, ...comparable(answer, isSorted) }, { ...named, ...wanted });
    }
    return theirs;
  }

  wait(question: JsonQuestion): V2Wait {
    return new V2Wait(question, this.endpoints);
  }

  async stop(): Promise<void> {
    for (const agent of this.#agents) agent.destroy();
    await this.worlds.stop();
  }
}
