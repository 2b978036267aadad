/**
 * A channel to a host name that may stand for several servers, such as the gateways of a Compose service.
 * A frozen server still accepts TCP connections, so Node.js alone would always choose it again.
 */
import { type LookupAddress, lookup as systemLookup } from 'node:dns';
import type { LookupFunction } from 'node:net';
import type { ClosableChannel } from '../calls/channels.js';

export class NamedChannel implements ClosableChannel {
  readonly #create: () => ClosableChannel;
  #channel: ClosableChannel;
  /** The name's addresses of the preferred family. The one that was tried most recently is last. */
  #addresses: LookupAddress[] = [];

  constructor(create: (lookup: LookupFunction) => ClosableChannel, resolve = systemLookup) {
    const lookup: LookupFunction = (host, options, done) => {
      resolve(host, { ...options, all: true }, (error, found) => {
        if (error !== null) return done(error, []);
        const all = this.#order(found);
        if (options.all === true) done(null, all);
        else done(null, all[0]?.address ?? '', all[0]?.family);
      });
    };
    this.#create = () => create(lookup);
    this.#channel = this.#create();
  }

  get progress(): number {
    return this.#channel.progress ?? 0;
  }

  get canLeave(): boolean {
    return this.#addresses.length > 1;
  }

  open: ClosableChannel['open'] = (...call) => this.#channel.open(...call);

  /** With one address, the connection stays open, because no other could be better. */
  leave(): void {
    if (!this.canLeave) return;
    const old = this.#channel;
    this.#channel = this.#create();
    old.close();
  }

  close(): void {
    this.#addresses = [];
    this.#channel.close();
  }

  /** An address of the other family is usually the same server, so it remains a fallback. */
  #order(found: readonly LookupAddress[]): LookupAddress[] {
    const rank = ({ address }: LookupAddress): number =>
      this.#addresses.findIndex((known) => known.address === address);
    const isPreferred = ({ family }: LookupAddress): boolean => family === found[0]?.family;
    const preferred = found.filter(isPreferred).toSorted((a, b) => rank(a) - rank(b));
    this.#addresses = [...preferred.slice(1), ...preferred.slice(0, 1)];
    return [...preferred, ...found.filter((one) => !isPreferred(one))];
  }
}
