/** Selects the lease for a key: none, a new one or an existing one. */
import type { VNode } from 'preact';
import { hexId } from '@conclave/base';
import type { Client } from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import { useQuery } from '../../query.js';
import { Select } from '../../components/controls.js';

export type LeaseSelection =
  | { readonly type: 'none' }
  | { readonly type: 'new'; readonly seconds: number }
  | { readonly type: 'existing'; readonly id: bigint };

const DEFAULT_TTL_SECONDS = 3_600;
/** The maximum number of existing leases to offer. */
const LEASES_MAX = 100;

interface LeaseChoiceProps {
  readonly selection: LeaseSelection;
  readonly onChange: (selection: LeaseSelection) => void;
}

export function LeaseChoice({ selection, onChange }: LeaseChoiceProps): VNode {
  const { value: leases } = useQuery((client) => client.leases.list(), []);
  const shown = (leases ?? []).slice(0, LEASES_MAX);
  if (selection.type === 'existing' && !shown.includes(selection.id)) shown.unshift(selection.id);
  const options = shown.map((id) => [String(id), `Lease ${hexId(id)}`] as const);
  const choose = (choice: string): void => {
    if (choice === 'none') onChange({ type: 'none' });
    else if (choice === 'new') onChange({ type: 'new', seconds: DEFAULT_TTL_SECONDS });
    else onChange({ type: 'existing', id: BigInt(choice) });
  };
  return (
    <div class="row">
      <label class="check">
        Lease
        <Select
          value={selection.type === 'existing' ? String(selection.id) : selection.type}
          options={[['none', 'None (never expires)'], ['new', 'New lease'], ...options]}
          onChange={choose}
        />
      </label>
      {selection.type === 'new' && (
        <label class="check">
          <input
            type="number"
            min="1"
            max="9000000000"
            required
            aria-label="TTL in seconds"
            value={selection.seconds}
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

export function isValidSelection(selection: LeaseSelection): boolean {
  return selection.type !== 'new' || selection.seconds >= 1;
}

/** Returns the lease ID, or 0n for none. A new lease is granted, but not kept alive. */
export async function resolveLease(client: Client, selection: LeaseSelection): Promise<bigint> {
  if (selection.type === 'none') return 0n;
  if (selection.type === 'existing') return selection.id;
  const request = { TTL: Math.ceil(selection.seconds) };
  return (await client.request(LeaseService.leaseGrant, request)).ID;
}
