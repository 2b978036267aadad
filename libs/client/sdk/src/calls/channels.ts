/** A client's endpoints and their channels. The endpoint that responded last is tried first. */
import type { Channel } from '@conclave/base';

/**
 * A transport to one server, for use with `ClientOptions.dial`. It connects on the first call and
 * reconnects after a failure. It must end a call with DEADLINE_EXCEEDED after its timeout, and report
 * the origin `unsent` for a call that never left the client.
 */
export interface ClosableChannel extends Channel {
  /** Ends all calls and closes the connection. Later calls end with the origin `unsent`. */
  close(): void;
  /**
   * Increases whenever the server accepts more of a large request or sends part of a response. On a slow
   * link, this shows that the server is alive while a health check waits behind the transfer.
   */
  readonly progress?: number;
  /** True if the endpoint is known to stand for several servers. */
  readonly canLeave?: boolean;
  /** The server is unresponsive. If the endpoint has another, this ends all calls and moves to that. */
  leave?(): void;
}

/** Creates the channel for an endpoint URL, without connecting yet. */
export type Dial = (url: string) => ClosableChannel;

export class Channels {
  #urls: readonly string[];
  readonly #dial: Dial;
  readonly #check: ((url: string) => void) | undefined;
  readonly #channels = new Map<string, ClosableChannel>();
  /** The index in `urls` of the endpoint to try first. */
  #first: number;

  /** `check` throws if a URL must not be used. */
  constructor(urls: readonly string[], dial: Dial, first = 0, check?: (url: string) => void) {
    for (const url of urls) check?.(url);
    this.#check = check;
    this.#urls = urls;
    this.#dial = dial;
    this.#first = first;
  }

  get urls(): readonly string[] {
    return this.#urls;
  }

  get first(): number {
    return this.#first;
  }

  /** Replaces the endpoints. Calls in flight are not affected. */
  setUrls(urls: readonly string[]): void {
    for (const url of urls) this.#check?.(url);
    this.#urls = urls;
    this.#first = 0;
  }

  get(url: string): ClosableChannel {
    let channel = this.#channels.get(url);
    if (channel !== undefined) return channel;
    // A request can name an endpoint that is not listed.
    this.#check?.(url);
    this.#channels.set(url, (channel = this.#dial(url)));
    return channel;
  }

  progressOf(url: string): number {
    return this.#channels.get(url)?.progress ?? 0;
  }

  canLeave(url: string): boolean {
    return this.#channels.get(url)?.canLeave === true;
  }

  /** Records that an endpoint responded. */
  prefer(url: string): void {
    if (this.#urls[this.#first] !== url) this.#first = Math.max(0, this.#urls.indexOf(url));
  }

  /** Records that an endpoint failed, and moves on to the next unless another has responded since. */
  avoid(url: string): void {
    if (this.#urls[this.#first] === url) this.#first = (this.#first + 1) % this.#urls.length;
  }

  close(): void {
    for (const channel of this.#channels.values()) channel.close();
  }

  /** Closes the channels. The next call dials a new one. */
  reset(): void {
    this.close();
    this.#channels.clear();
  }
}
