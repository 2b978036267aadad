/** Ends a lease, after showing what goes with it. */
import type { VNode } from 'preact';
import { hexId } from '@conclave/base';
import { type LeaseInfo } from '@conclave/sdk';
import { useAsked } from '../asked.js';
import { Dialog } from '../parts/dialog.js';
import { Shown } from '../parts/failure.js';
import { Notice } from '../parts/layout.js';
import { Names } from '../parts/names.js';
import { countOf } from '../parts/units.js';
import { openClient } from '../session.js';

const KEYS_MAX = 50;

interface RevokeProps {
  readonly lease: bigint;
  /** Who has it, as far as one knows. */
  readonly owner?: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function Revoke({ lease, owner, onClose, onDone }: RevokeProps): VNode {
  const asked = useAsked((client) => client.leases.info(lease), [lease]);
  const run = async (): Promise<void> => {
    await openClient().leases.revoke(lease);
    onDone();
  };
  return (
    <Dialog
      title={
        owner === undefined ? `Revoke lease ${hexId(lease)}?` : `Revoke the lease of ${owner}?`
      }
      onClose={onClose}
      isReady={asked.value !== null}
      action={{ name: 'Revoke lease', isRisky: true, run }}
    >
      <p>
        The lease {owner !== undefined && <code>{hexId(lease)}</code>} is revoked immediately. Its
        client may continue to run, and may not detect the revocation until its next keepalive.
      </p>
      {asked.value === null && asked.failure === null && !asked.isAsking ? (
        <Notice tone="quiet" title="This lease has already expired or been revoked" />
      ) : (
        <Shown of={asked}>{(info) => info !== null && <Going of={info} />}</Shown>
      )}
    </Dialog>
  );
}

function Going({ of: { keys } }: { readonly of: LeaseInfo }): VNode {
  if (keys.length === 0) return <p>No keys are attached to this lease.</p>;
  return (
    <div>
      <p>
        <strong>{countOf(keys.length, 'key')}</strong> will be deleted:
      </p>
      <Names of={keys.slice(0, KEYS_MAX)} count={keys.length} />
    </div>
  );
}
