/** On which lease a key shall hang: none, a new one that runs out by itself, or one that there is. */
import type { VNode } from 'preact';
import { hexId } from '@conclave/base';
import type { Client } from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import { useAsked } from '../../asked.js';
import { Select } from '../../parts/controls.js';

export type LeaseWish =
  | { readonly type: 'none' }
  | { readonly type: 'new'; readonly seconds: number }
  | { readonly type: 'old'; readonly id: bigint };

const SECONDS = 3_600;
/** Of those that there are; more are no choice any more. */
const LEASES_MAX = 100;

interface LeaseChoiceProps {
  readonly wish: LeaseWish;
  readonly onChange: (wish: LeaseWish) => void;
}

export function LeaseChoice({ wish, onChange }: LeaseChoiceProps): VNode {
  const { value: leases } = useAsked((client) => client.leases.list(), []);
  const shown = (leases ?? []).slice(0, LEASES_MAX);
  if (wish.type === 'old' && !shown.includes(wish.id)) shown.unshift(wish.id);
  const options = shown.map((id) => [String(id), `Lease ${hexId(id)}`] as const);
  const choose = (choice: string): void => {
    if (choice === 'none') onChange({ type: 'none' });
    else if (choice === 'new') onChange({ type: 'new', seconds: SECONDS });
    else onChange({ type: 'old', id: BigInt(choice) });
  };
  return (
    <div class="row">
      <label class="check">
        Lease
        <Select
          value={wish.type === 'old' ? String(wish.id) : wish.type}
          of={[['none', 'None (never expires)'], ['new', 'New lease'], ...options]}
          onChange={choose}
        />
      </label>
      {wish.type === 'new' && (
        <label class="check">
          <input
            type="number"
            min="1"
            max="9000000000"
            required
            aria-label="TTL in seconds"
            value={wish.seconds}
            onInput={(event) =>
              onChange({ type: 'new', seconds: event.currentTarget.valueAsNumber })
            }
          />
          seconds (TTL)
        </label>
      )}
    </div>
  );
}

export function isWhole(wish: LeaseWish): boolean {
  return wish.type !== 'new' || wish.seconds >= 1;
}

/** Its id; 0n: none. A new one is renewed by nobody. */
export async function leaseOf(client: Client, wish: LeaseWish): Promise<bigint> {
  if (wish.type === 'none') return 0n;
  if (wish.type === 'old') return wish.id;
  const request = { TTL: Math.ceil(wish.seconds) };
  return (await client.request(LeaseService.leaseGrant, request)).ID;
}
