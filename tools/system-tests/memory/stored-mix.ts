/** Fills the members with a seeded mix of everything that clients can store. */
import type { Random } from '@conclave/base';
import { AuthService, KvService, LeaseService, type PutRequest } from '@conclave/wire';
import {
  bytesOf,
  permission,
  put,
  times,
} from '../../../apps/e2e/src/testing/extreme/shape-data.js';
import { TXN_PUTS } from '../../../apps/e2e/src/testing/leaks/stored-leaks.js';
import type { LoadClient } from './clients.js';
import type { Containers } from './containers.js';

/** The largest share of each kind. The seed chooses a weight between a third of it and all of it. */
const WEIGHTS = { short: 3, long: 6, versions: 2, leases: 1, leased: 2, auth: 0.3, v2: 1 };
export type Kind = keyof typeof WEIGHTS;
const KINDS = Object.keys(WEIGHTS) as Kind[];

/** A batch takes roughly 100 kB, so this many for each MiB of the limit fill about half of a member. */
const BATCHES_PER_MIB = 2;
const CONCURRENT_BATCHES = 8;
/** No request of the fill may be refused, so it must not be a burst itself. */
const CONCURRENT_TXNS = 4;
const FULLNESS_TOLERANCE = 0.005;
/** No lease expires during a run. */
const TTL = 86_400;

export function putAll(client: LoadClient, puts: Partial<PutRequest>[]): Promise<unknown> {
  return client.call(KvService.txn, { success: puts.map(put) });
}

export async function addRole(client: LoadClient, name: string, prefixes: string[]): Promise<void> {
  await client.call(AuthService.roleAdd, { name });
  const grants = prefixes.map((prefix) => {
    const perm = permission({ key: bytesOf(`${prefix}/`), rangeEnd: bytesOf(`${prefix}0`) });
    return client.call(AuthService.roleGrantPermission, { name, perm });
  });
  await Promise.all(grants);
}

/** The password is the user's name. */
export async function addUser(client: LoadClient, name: string, role: string): Promise<void> {
  await client.call(AuthService.userAdd, { name, password: name });
  await client.call(AuthService.userGrantRole, { user: name, role });
}

export class StoredMix {
  /** The leases that have not been handed to a phase. */
  readonly leases: bigint[] = [];
  readonly #random: Random;
  readonly #weights = new Map<Kind, number>();
  readonly #batches = new Map<Kind, number>();
  /** One lease has all keys of the kind `leased`. */
  #largeLease: Promise<bigint> | undefined;

  constructor(random: Random) {
    this.#random = random;
    for (const kind of KINDS)
      this.#weights.set(kind, (WEIGHTS[kind] * (1 + 2 * random.fraction())) / 3);
  }

  /** Approaches `target` in decreasing steps, and returns how full the members are. */
  async fill(containers: Containers, client: LoadClient, target: number): Promise<number> {
    for (;;) {
      const fullness = await containers.fullness();
      if (fullness > target - FULLNESS_TOLERANCE) return fullness;
      let batches = (target - fullness) * containers.configuration.mib * BATCHES_PER_MIB;
      const work = async (): Promise<void> => {
        while (batches-- > 0) await this.add(client, this.#scarcestKind());
      };
      await Promise.all(times(CONCURRENT_BATCHES, work));
    }
  }

  /** Records that a phase has removed these kinds, so that `fill` replaces them first. */
  forget(...kinds: Kind[]): void {
    for (const kind of kinds) this.#batches.delete(kind);
    if (kinds.includes('leased')) this.#largeLease = undefined;
  }

  /** Stores one batch. Its keys begin with `mix/KIND/` and a random hexadecimal number. */
  async add(client: LoadClient, kind: Kind): Promise<unknown> {
    const random = this.#random.fork();
    const hex = (): string => random.uint32().toString(16).padStart(8, '0');
    const name = (length: number): string => `mix/${kind}/`.padEnd(length, hex() + hex());
    const key = (length: number): Buffer => bytesOf(name(length));
    const value = bytesOf('v'.repeat(random.below(100)));
    const txns = async (n: number, fields: (i: number) => Partial<PutRequest>): Promise<void> => {
      const send = (): Promise<unknown> => putAll(client, times(TXN_PUTS, fields));
      for (let left = n; left > 0; left -= CONCURRENT_TXNS)
        await Promise.all(times(Math.min(left, CONCURRENT_TXNS), send));
    };
    switch (kind) {
      case 'short':
        return txns(10, () => ({ key: key(24 + random.below(40)), value }));
      case 'long':
        return txns(1, () => ({ key: key(200 + random.below(1_200)), value }));
      case 'versions': {
        const keys = times(TXN_PUTS, () => key(40));
        return txns(2 + random.below(40), (i) => ({ key: keys[i]!, value }));
      }
      case 'leases': {
        const leases = await Promise.all(times(TXN_PUTS, () => this.#grant(client)));
        return txns(1, (i) => ({ key: key(40), lease: leases[i]! }));
      }
      case 'leased': {
        const lease = await (this.#largeLease ??= this.#grant(client));
        return txns(2, () => ({ key: key(40 + random.below(200)), lease }));
      }
      case 'auth': {
        const role = name(40);
        const prefixes = times(100, () => name(40 + random.below(400)));
        await addRole(client, role, prefixes);
        return Promise.all(times(20, () => addUser(client, name(40), role)));
      }
      case 'v2': {
        const form = (): string => `value=${'v'.repeat(random.below(8_000))}`;
        return Promise.all(times(16, () => client.http('PUT', `/v2/keys/${name(40)}`, form())));
      }
    }
  }

  async #grant(client: LoadClient): Promise<bigint> {
    const { ID } = await client.call(LeaseService.leaseGrant, { TTL });
    this.leases.push(ID);
    return ID;
  }

  #scarcestKind(): Kind {
    const batches = (kind: Kind): number => this.#batches.get(kind) ?? 0;
    const share = (kind: Kind): number => batches(kind) / this.#weights.get(kind)!;
    const kind = KINDS.reduce((a, b) => (share(b) < share(a) ? b : a));
    this.#batches.set(kind, batches(kind) + 1);
    return kind;
  }
}
