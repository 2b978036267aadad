/** Revokes a lease after previewing the keys that will be deleted. */
import type { VNode } from 'preact';
import { hexId } from '@conclave/base';
import { type LeaseInfo } from '@conclave/sdk';
import { useQuery } from '../query.js';
import { Dialog } from '../components/dialog.js';
import { QueryView } from '../components/query-view.js';
import { Notice } from '../components/layout.js';
import { KeyNames } from '../components/key-names.js';
import { countOf } from '../format/units.js';
import { requireClient } from '../session.js';

const KEYS_MAX = 50;

interface RevokeProps {
  readonly lease: bigint;
  /** The lease's owner, if known. */
  readonly owner?: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function RevokeLeaseDialog({ lease, owner, onClose, onDone }: RevokeProps): VNode {
  const query = useQuery((client) => client.leases.info(lease), [lease]);
  const run = async (): Promise<void> => {
    await requireClient().leases.revoke(lease);
    onDone();
  };
  return (
    <Dialog
      title={
        owner === undefined ? `Revoke lease ${hexId(lease)}?` : `Revoke the lease of ${owner}?`
      }
      onClose={onClose}
      isReady={query.value !== null}
      action={{ name: 'Revoke lease', isDestructive: true, run }}
    >
      <p>
        The lease {owner !== undefined && <code>{hexId(lease)}</code>} is revoked immediately. Its
        client may continue to run, and may not detect the revocation until its next keepalive.
      </p>
      {query.value === null && query.failure === null && !query.isLoading ? (
        <Notice tone="quiet" title="This lease has already expired or been revoked" />
      ) : (
        <QueryView query={query}>{(info) => info !== null && <AttachedKeys of={info} />}</QueryView>
      )}
    </Dialog>
  );
}

function AttachedKeys({ of: { keys } }: { readonly of: LeaseInfo }): VNode {
  if (keys.length === 0) return <p>No keys are attached to this lease.</p>;
  return (
    <div>
      <p>
        <strong>{countOf(keys.length, 'key')}</strong> will be deleted:
      </p>
      <KeyNames of={keys.slice(0, KEYS_MAX)} count={keys.length} />
    </div>
  );
}
