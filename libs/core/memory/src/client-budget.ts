/**
 * The memory for everything that clients hold open: watches, streams and connections.
 *
 * Each object is a `Charge` to an account. An account may grow only while it holds at most `FREE_FACTOR`
 * times what is still free (the dynamic threshold of Choudhury and Hahne, 1998). The largest account is
 * therefore refused first, and its refusal leaves memory for the others.
 *
 * The budget shrinks as a member's replicated state grows, or if the limit is lowered. If it is then
 * overdrawn, the newest charges of the largest *group* are evicted: the accounts of one host and method.
 *
 * However much memory is free, there are no more watches, or charges, than one `Map` can hold.
 *
 * Invariant: `#used` is the sum of all accounts and of the shared bytes. An account exists while it has
 * charges.
 */
import { type Probe, TABLE_LIMIT, type WatchMemory, hostOf } from '@conclave/base';
import { LeaseService } from '@conclave/wire';
import { type Footprint, type MemoryCapacity, memoryShare } from './footprint.js';
import { STATE_SHARE_MAX } from './plan.js';
import { MemoryGauge, type MemoryUsage } from './usage.js';

const RENEWAL_METHOD = LeaseService.leaseKeepAlive.path;

/** One client can use 32/33 of the budget, and the rest still holds thousands of watches. */
const FREE_FACTOR = 32;
/**
 * Hundreds of equal clients leave almost nothing free. Small accounts may then exceed the budget by this
 * part, so that an operator can connect. The capacity's margin covers it.
 */
const OVERDRAFT = 1 / 32;
/** The overdraft holds 16 such accounts. In a budget of 100 MiB, each has room for 300 watches. */
const SMALL_ACCOUNT = OVERDRAFT / 16;
/** Evictions start well above the overdraft, so that new clients alone never cause one. */
const EVICTION_ABOVE = 1 + 3 * OVERDRAFT;
/** Bounds the time of one poll. */
const EVICTIONS_PER_POLL = 1_000;
const POLL_MS = 1_000;
/** A client that leaks stays at the limit, so the warning is repeated only once a minute. */
const WARNING_MS = 60_000;
/** Below this ratio, the metric names no client, because each new address would create a series. */
const NAMED_FROM_RATIO = 0.5;

/** If no account holds this part, a leak is spread over connections, so the largest group is named. */
const DOMINANT_SHARE = 1 / 4;

export type ChargeKind = 'watches' | 'streams' | 'connections';

export interface ClientBudgetOptions {
  /** What the clients share with the replicated state. It is read once a second. */
  readonly capacity: () => MemoryCapacity;
  /** The part of that capacity that the state takes. */
  readonly stateShare: (capacity: MemoryCapacity) => number;
  /** The heap for a stream without watches, including its transport. It differs between the servers. */
  readonly streamBytes: number;
  readonly probe: Probe;
}

class Account implements Footprint {
  heapBytes = 0;
  nativeBytes = 0;
  /** The part of `heapBytes` that is for watches. */
  watchBytes = 0;
  /** Oldest first. */
  readonly charges = new Set<Charge>();
  readonly owner: string;
  /** The method of its calls, or empty for connections. */
  readonly method: string;

  constructor(owner: string, method: string) {
    this.owner = owner;
    this.method = method;
  }

  get kind(): ChargeKind {
    if (this.method === '') return 'connections';
    return 2 * this.watchBytes > this.heapBytes ? 'watches' : 'streams';
  }
}

/** One connection or call, with its watches. */
export class Charge implements WatchMemory {
  readonly #budget: ClientBudget;
  readonly #account: Account;
  readonly holder: Evictable;
  #heapBytes = 0;
  #nativeBytes = 0;
  #watchBytes = 0;
  #watches = 0;
  #isReleased = false;

  constructor(budget: ClientBudget, account: Account, holder: Evictable) {
    this.#budget = budget;
    this.#account = account;
    this.holder = holder;
  }

  admits(): boolean {
    const { owner, method } = this.#account;
    return this.#budget.watches < TABLE_LIMIT.entriesMax && this.#budget.admits(owner, method);
  }

  grow(heapBytes: number, nativeBytes: number): void {
    if (this.#isReleased) return;
    this.#heapBytes += heapBytes;
    this.#nativeBytes += nativeBytes;
    this.#account.heapBytes += heapBytes;
    this.#account.nativeBytes += nativeBytes;
    this.#budget.count(heapBytes, nativeBytes);
  }

  add(heapBytes: number): void {
    if (!this.#isReleased) this.#countWatches(Math.sign(heapBytes), heapBytes);
  }

  #countWatches(count: number, heapBytes: number): void {
    this.#watches += count;
    this.#budget.watches += count;
    this.#watchBytes += heapBytes;
    this.#account.watchBytes += heapBytes;
    this.grow(heapBytes, 0);
  }

  addShared(heapBytes: number): void {
    this.#budget.count(heapBytes, 0);
  }

  /** May be called more than once. */
  release(): void {
    if (this.#isReleased) return;
    this.#countWatches(-this.#watches, -this.#watchBytes);
    this.grow(-this.#heapBytes, -this.#nativeBytes);
    this.#isReleased = true;
    this.#budget.released(this.#account, this);
  }
}

export interface Evictable {
  /** Closes the connection or ends the call. Its charge has already been released. */
  evict(): void;
}

export class ClientBudget {
  readonly streamBytes: number;
  /** The objects of all watches. Only `Charge` changes it. */
  watches = 0;
  #charges = 0;
  readonly #options: ClientBudgetOptions;
  readonly #gauge: MemoryGauge;
  /** By method and owner. A client that leaks one kind of call can thus still make the others. */
  readonly #accounts = new Map<string, Map<string, Account>>();
  readonly #used = { heapBytes: 0, nativeBytes: 0 };
  #capacity: MemoryCapacity;
  /** The part of `#capacity` that clients may use. */
  #available = 1;
  /** The owner of the latest refusal since the last warning, or null. */
  #refused: string | null = null;
  #polledMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: ClientBudgetOptions) {
    this.streamBytes = options.streamBytes;
    this.#options = options;
    this.#capacity = options.capacity();
    this.#gauge = new MemoryGauge(options.probe, 'clients');
  }

  get footprint(): Footprint {
    return this.#used;
  }

  /** Reports whether `owner` may add a call of `method`, or a connection if `method` is empty. */
  admits(owner: string, method: string): boolean {
    if (this.#charges >= TABLE_LIMIT.entriesMax) return false;
    const held = this.#heldBy(owner, method);
    const free = this.#available - this.#share(this.#used);
    if (held < FREE_FACTOR * free) return true;
    const isSmall = held < SMALL_ACCOUNT * this.#available;
    if (isSmall && free > -OVERDRAFT * this.#available) return true;
    this.#refused = owner;
    return false;
  }

  openCalls(owner: string, method: string): number {
    return this.#accounts.get(method)?.get(owner)?.charges.size ?? 0;
  }

  /** Returns an empty charge, whatever `admits` would return. The caller must release it. */
  charge(owner: string, method: string, holder: Evictable): Charge {
    const accounts = this.#accounts.get(method) ?? new Map<string, Account>();
    this.#accounts.set(method, accounts);
    const account = accounts.get(owner) ?? new Account(owner, method);
    accounts.set(owner, account);
    const charge = new Charge(this, account, holder);
    account.charges.add(charge);
    this.#charges++;
    return charge;
  }

  /** Only `Charge` calls this. */
  count(heapBytes: number, nativeBytes: number): void {
    this.#used.heapBytes += heapBytes;
    this.#used.nativeBytes += nativeBytes;
  }

  /** Only `Charge` calls this. */
  released(account: Account, charge: Charge): void {
    account.charges.delete(charge);
    this.#charges--;
    if (account.charges.size === 0) this.#accounts.get(account.method)?.delete(account.owner);
  }

  /** The ratio is 1 when the largest account is refused. O(accounts). */
  get usage(): MemoryUsage {
    let [largest, held] = [null as Account | null, 0];
    for (const account of this.#allAccounts()) {
      const share = this.#heldBy(account.owner, account.method);
      if (share > held) [largest, held] = [account, share];
    }
    const used = this.#share(this.#used);
    const ratio = (used + held / FREE_FACTOR) / this.#available;
    if (largest === null) return { ratio, kind: 'connections', owner: '' };
    if (ratio < NAMED_FROM_RATIO) return { ratio, kind: largest.kind, owner: '' };
    const { kind, owner } =
      held >= DOMINANT_SHARE * used ? largest : (this.#byGroup()[0] ?? largest);
    return { ratio, kind, owner };
  }

  poll(nowMs: number): void {
    if (nowMs - this.#polledMs < POLL_MS) return;
    this.#polledMs = nowMs;
    const { capacity, stateShare, probe } = this.#options;
    this.#capacity = capacity();
    this.#available = 1 - Math.min(stateShare(this.#capacity), STATE_SHARE_MAX);
    const { usage } = this;
    this.#gauge.set(usage);
    const fields = { 'largest-client': usage.owner, kind: usage.kind };
    if (this.#share(this.#used) > EVICTION_ABOVE * this.#available) {
      const text =
        'memory for clients is overdrawn; ended the newest streams of the largest clients';
      probe.log('warn', text, { ...fields, ended: this.#evict() });
    } else if (this.#refused !== null && nowMs - this.#warnedMs >= WARNING_MS) {
      const text =
        'memory for clients is full; refusing new watches, streams or connections of the largest clients';
      probe.log('warn', text, { ...fields, 'refused-client': this.#refused });
      this.#warnedMs = nowMs;
      this.#refused = null;
    }
  }

  #evict(): number {
    let evicted = 0;
    for (const { charges } of this.#byGroup(DOMINANT_SHARE * this.#share(this.#used))) {
      for (const charge of [...charges].reverse()) {
        const fits = this.#share(this.#used) <= this.#available;
        if (fits || evicted === EVICTIONS_PER_POLL) return evicted;
        charge.release();
        charge.holder.evict();
        evicted++;
      }
    }
    return evicted;
  }

  /**
   * Returns all accounts, those of the largest group first, and the largest of a group first. Ending a
   * renewal or a connection can lose a lease, so groups of those that are below `lastBelow` go last.
   */
  #byGroup(lastBelow = 0): Account[] {
    const groups = new Map<string, { share: number; accounts: Account[] }>();
    const isLast = ({ share, accounts }: { share: number; accounts: Account[] }): number =>
      Number(share < lastBelow && ['', RENEWAL_METHOD].includes((accounts[0] as Account).method));
    for (const account of this.#allAccounts()) {
      const name = `${hostOf(account.owner)} ${account.method}`;
      const group = groups.get(name) ?? { share: 0, accounts: [] };
      groups.set(name, group);
      group.share += this.#share(account);
      group.accounts.push(account);
    }
    return [...groups.values()]
      .sort((a, b) => isLast(a) - isLast(b) || b.share - a.share)
      .flatMap(({ accounts }) => accounts.sort((a, b) => this.#share(b) - this.#share(a)));
  }

  *#allAccounts(): Generator<Account> {
    for (const accounts of this.#accounts.values()) yield* accounts.values();
  }

  /** A host's calls also count its connections, so its long polls are refused before its connections are. */
  #heldBy(owner: string, method: string): number {
    const account = this.#accounts.get(method)?.get(owner);
    const own = account === undefined ? 0 : this.#share(account);
    return method === '' ? own : own + this.#heldBy(owner, '');
  }

  #share(footprint: Footprint): number {
    return memoryShare(this.#capacity, footprint);
  }
}
