/**
 * Calls of clients that come whole: what the router must know of a head is looked up once for all of them.
 * Gets of single keys are answered from what is kept, where that helps (`kept-gets.ts`).
 */
import {
  type UnaryServerCall,
  type UnaryResponder,
  type RequestHeaders,
  type Metadata,
  type ServerCall,
  Status,
  type StatusCode,
  type UnaryHandler,
  isPlainMetadata,
} from '@conclave/base';
import { KvService, type MethodRule } from '@conclave/wire';
import { type RouterCore, forwardedMetadata } from '../context.js';
import type { KeptGet } from '../cache/read-cache.js';
import { keyOfGet } from './methods.js';
import type { SharedMetadata } from './shared-metadata.js';
import { SingleCall } from './retrying-call.js';

export class RoutedHead implements UnaryHandler {
  readonly #core: RouterCore;
  readonly #head: RequestHeaders;
  readonly #rule: MethodRule;
  readonly #forwarded: Metadata;
  readonly #address: string;
  readonly #begins: () => boolean;
  /** Answers to gets under this head may be kept, and hold for it. */
  readonly #isPlainRange: boolean;

  /**
   * `shared`: of all heads. `begins` counts one more open call; false: it is refused, which `open` puts into
   * words.
   */
  constructor(
    core: RouterCore,
    head: RequestHeaders,
    rule: MethodRule,
    shared: SharedMetadata,
    begins: () => boolean,
  ) {
    this.#core = core;
    this.#head = head;
    this.#rule = rule;
    this.#forwarded = shared.of(forwardedMetadata(head.metadata));
    this.#address = rule.kind === 'write' ? head.peer.address : '';
    this.#begins = begins;
    this.#isPlainRange = head.method === KvService.range.path && isPlainMetadata(this.#forwarded);
  }

  /** A client has no place in a session: that is given here. */
  handle(
    asker: UnaryResponder,
    ticket: number,
    message: Uint8Array,
    timeoutMs: number | null,
  ): UnaryServerCall | null {
    if (!this.#begins()) return null;
    const { method, metadata, peer } = this.#head;
    const head = { method, metadata, timeoutMs, peer };
    const call = new RoutedCall(this.#core, this, asker, ticket, message, head);
    const key = this.#isPlainRange ? keyOfGet(message) : null;
    if (key === null) call.ask();
    else call.get(key);
    return call;
  }

  singleOf(call: ServerCall): SingleCall {
    return new SingleCall(this.#core, call, this.#rule, this.#forwarded, this.#address);
  }

  flush(): void {}
}

/** The client's side of one of them. */
class RoutedCall implements ServerCall, UnaryServerCall, KeptGet {
  readonly callId: number;
  readonly headers: RequestHeaders;
  isFinished = false;
  readonly #core: RouterCore;
  readonly #owner: RoutedHead;
  readonly #asker: UnaryResponder;
  readonly #request: Uint8Array;
  #answer: Uint8Array | null = null;
  /** Null: it waits for what is kept. */
  #single: SingleCall | null = null;
  #waitsSinceMs = 0;
  /** Of a get whose answer may be kept. */
  #key: Uint8Array | null = null;
  #keptLife = 0;

  constructor(
    core: RouterCore,
    owner: RoutedHead,
    asker: UnaryResponder,
    ticket: number,
    request: Uint8Array,
    head: RequestHeaders,
  ) {
    this.#core = core;
    this.#owner = owner;
    this.#asker = asker;
    this.callId = ticket;
    this.#request = request;
    this.headers = head;
  }

  get requestBytes(): number {
    return this.#request.length;
  }

  /** Asks a member. */
  ask(waitedMs = 0): void {
    this.#single = this.#owner.singleOf(this);
    this.#single.start(this.#request, waitedMs);
  }

  /** The same for a get of `key`, unless what is kept will do. */
  get(key: Uint8Array): void {
    const { timeoutMs } = this.headers;
    this.#key = key;
    // A question may be in vain, and nobody shall miss a deadline by it.
    const hasTime = timeoutMs === null || timeoutMs > 2 * this.#core.options.leaderlessMs;
    if (hasTime && this.#core.kept.wait(this, key)) this.#waitsSinceMs = this.#core.now();
    else this.#askToKeep(0);
  }

  #askToKeep(waitedMs: number): void {
    this.#keptLife = this.#core.kept.life;
    this.ask(waitedMs);
  }

  kept(answer: Uint8Array): void {
    this.isFinished = true;
    this.#core.closed();
    this.#asker.onResponse(this, answer);
  }

  notKept(): void {
    this.#askToKeep(this.#core.now() - this.#waitsSinceMs);
  }

  send(message: Uint8Array): boolean {
    this.#answer = message;
    return true;
  }

  end(code: StatusCode, text: string): void {
    if (this.isFinished) return;
    this.isFinished = true;
    const answer = this.#answer;
    if (code !== Status.OK || answer === null) return this.#asker.onError(this, code, text);
    if (this.#key !== null) this.#core.kept.keep(this.#key, answer, this.#keptLife);
    this.#asker.onResponse(this, answer);
  }

  pauseInput(): void {}

  resumeInput(): void {}

  cancel(): void {
    if (this.isFinished) return;
    this.isFinished = true;
    if (this.#single === null) this.#core.closed();
    else this.#single.cancelled();
  }
}
