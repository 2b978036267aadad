/**
 * Simulates kube-apiserver's watch cache: a list, a watch from the next revision, and a progress
 * request on the same stream for each consistent read.
 *
 * It checks that events arrive once and in order, that `prev_kv` matches the cached object, that no
 * event is at or below a progress revision, and that header revisions never decrease.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { decodeUtf8 } from '@conclave/base';
import { type Event, EventType, type WatchResponse } from '@conclave/wire';
import { KubeStore, type StoredObject, storedOf } from './kube-store.js';
import type { RawWatch } from '../clients/raw-client.js';

const PROGRESS_MS = 100;
const REOPEN_MS = 50;
const FRESH_MS = 60_000;
const VIOLATIONS_MAX = 20;

export class KubeCache {
  readonly name: string;
  readonly violations: string[] = [];
  /** The cache contains all changes up to this revision. */
  revision = 0;
  events = 0;
  progresses = 0;
  lists = 0;
  watches = 0;
  readonly #prefix: string;
  readonly #store: KubeStore;
  #items = new Map<string, StoredObject>();
  #header = 0;
  #stream: RawWatch | null = null;
  #isClosed = false;

  private constructor(name: string, endpoint: string, prefix: string) {
    this.name = name;
    this.#prefix = prefix;
    this.#store = new KubeStore(endpoint);
  }

  static async open(name: string, endpoint: string, prefix: string): Promise<KubeCache> {
    const cache = new KubeCache(name, endpoint, prefix);
    await cache.#list();
    return cache;
  }

  /** Performs a consistent read: the result includes every write that completed before the call. */
  async read(): Promise<{ readonly revision: number; readonly items: readonly StoredObject[] }> {
    const deadline = Date.now() + FRESH_MS;
    const wanted = await this.#retry(() => this.#store.currentRevision(this.#prefix), deadline);
    const before = this.progresses;
    while (this.revision < wanted || this.progresses === before) {
      if (Date.now() > deadline) throw new Error(`${this.name}: ${this.revision} of ${wanted}`);
      this.#stream?.progress();
      await pause(PROGRESS_MS);
    }
    const items = [...this.#items.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
    return { revision: this.revision, items };
  }

  close(): void {
    this.#isClosed = true;
    this.#stream?.close();
    this.#store.close();
  }

  async #retry<T>(attempt: () => Promise<T>, deadline: number): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (this.#isClosed || Date.now() > deadline) throw error;
        await pause(REOPEN_MS);
      }
    }
  }

  async #list(): Promise<void> {
    this.lists++;
    const deadline = Date.now() + FRESH_MS;
    const page = await this.#retry(() => this.#store.listStream(this.#prefix), deadline);
    this.#items = new Map(page.items.map((item) => [item.key, item]));
    this.revision = page.revision;
    this.#watch();
  }

  #watch(): void {
    if (this.#isClosed) return;
    this.watches++;
    this.#header = 0;
    const again = (): void => void setTimeout(() => this.#watch(), REOPEN_MS);
    this.#stream = this.#store.watch(this.#prefix, this.revision, {
      end: again,
      response: (response) => {
        if (!response.canceled) {
          this.#response(response);
          return;
        }
        this.#stream?.close();
        if (response.compactRevision === 0) again();
        else void this.#list().catch((error: unknown) => this.#report(`list: ${String(error)}`));
      },
    });
  }

  #response({ header, created, events }: WatchResponse): void {
    // This header has the store's current revision, which the events that follow have not reached.
    if (created) return;
    const revision = header?.revision ?? 0;
    if (revision < this.#header) this.#report(`header ${revision} after ${this.#header}`);
    this.#header = revision;
    if (events.length === 0) {
      if (revision < this.revision) this.#report(`progress ${revision} after ${this.revision}`);
      this.revision = revision;
      this.progresses++;
      return;
    }
    const passed = this.revision;
    for (const event of events) this.#event(event, passed);
  }

  #event({ type, kv, prevKv }: Event, passed: number): void {
    if (kv === null) return this.#report('an event without a key');
    this.events++;
    const key = decodeUtf8(kv.key);
    const revision = kv.modRevision;
    if (revision <= passed || revision < this.revision) {
      this.#report(`${key} at ${revision} after ${this.revision}`);
    }
    const [before, reported] = [
      this.#items.get(key),
      prevKv === null ? undefined : storedOf(prevKv),
    ];
    if (before?.revision !== reported?.revision || before?.value !== reported?.value) {
      this.#report(
        `${key} at ${revision}: was ${before?.revision}, prev_kv has ${reported?.revision}`,
      );
    }
    if (type === EventType.DELETE) this.#items.delete(key);
    else this.#items.set(key, storedOf(kv));
    this.revision = revision;
  }

  #report(text: string): void {
    if (this.violations.length < VIOLATIONS_MAX) this.violations.push(`${this.name}: ${text}`);
  }
}
