/** The peers that a member without data queries: the configured ones, and those that it learns. */
import { sharesUrl } from './join-rule.js';

type Urls = readonly string[];

/** Far more than a cluster has. */
const LEARNED_MAX = 32;

export class Contacts {
  readonly #own: Urls;
  #configured: readonly Urls[] = [];
  /** Members of a running cluster, oldest report first. */
  readonly #learned = new Map<string, Urls>();

  constructor(ownPeerURLs: Urls) {
    this.#own = ownPeerURLs;
  }

  /** The URLs of each contact. This member is not a contact. */
  get all(): readonly Urls[] {
    return [...this.#configured, ...this.unlisted].filter((urls) => !sharesUrl(urls, this.#own));
  }

  /** The members that the configuration omits. Their data could survive a wipe of all others. */
  get unlisted(): readonly Urls[] {
    const listed = [...this.#own, ...this.#configured.flat()];
    return [...this.#learned.values()].filter((urls) => !sharesUrl(urls, listed));
  }

  configure(members: readonly Urls[]): void {
    this.#configured = members;
  }

  learn(urls: Urls): void {
    if (urls.length === 0) return;
    this.#learned.set(urls.join(), urls);
    const [oldest] = this.#learned.keys();
    if (this.#learned.size > LEARNED_MAX) this.#learned.delete(oldest as string);
  }
}
