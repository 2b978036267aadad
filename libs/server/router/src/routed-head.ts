/**
 * Calls of clients that come whole: what the router must know of a head is looked up once for all of them.
 * Gets of single keys are answered from what is kept, where that helps (`kept-gets.ts`).
 */
import {
  type AskedCall,
  type Asker,
  type CallHead,
  type Metadata,
  type ServerCall,
  Status,
  type StatusCode,
  type WholeHandler,
  isPlainMetadata,
} from '@conclave/base';
import { KvService, type MethodRule } from '@conclave/wire';
import { type RouterCore, forwardedMetadata } from './core.js';
import type { KeptGet } from './kept-gets.js';
import { keyOfGet } from './methods.js';
import type { SharedMetadata } from './shared-metadata.js';
import { SingleCall } from './single-call.js';

export class RoutedHead implements WholeHandler {
  readonly #core: RouterCore;
  readonly #head: CallHead;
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
    head: CallHead,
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
  ask(
    asker: Asker,
    ticket: number,
    message: Uint8Array,
    timeoutMs: number | null,
  ): AskedCall | null {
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

  go(): void {}
}

/** The client's side of one of them. */
class RoutedCall implements ServerCall, AskedCall, KeptGet {
  readonly ticket: number;
  readonly head: CallHead;
  isOver = false;
  readonly #core: RouterCore;
  readonly #owner: RoutedHead;
  readonly #asker: Asker;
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
    asker: Asker,
    ticket: number,
    request: Uint8Array,
    head: CallHead,
  ) {
    this.#core = core;
    this.#owner = owner;
    this.#asker = asker;
    this.ticket = ticket;
    this.#request = request;
    this.head = head;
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
    const { timeoutMs } = this.head;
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
    this.isOver = true;
    this.#core.closed();
    this.#asker.answered(this, answer);
  }

  notKept(): void {
    this.#askToKeep(this.#core.now() - this.#waitsSinceMs);
  }

  send(message: Uint8Array): boolean {
    this.#answer = message;
    return true;
  }

  end(code: StatusCode, text: string): void {
    if (this.isOver) return;
    this.isOver = true;
    const answer = this.#answer;
    if (code !== Status.OK || answer === null) return this.#asker.failed(this, code, text);
    if (this.#key !== null) this.#core.kept.keep(this.#key, answer, this.#keptLife);
    this.#asker.answered(this, answer);
  }

  pauseInput(): void {}

  resumeInput(): void {}

  cancel(): void {
    if (this.isOver) return;
    this.isOver = true;
    if (this.#single === null) this.#core.closed();
    else this.#single.cancelled();
  }
}
