/** Dialogs that confirm membership changes and describe their risks. */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { hexId, parsePeerUrls, escapeText } from '@conclave/base';
import {
  type MemberFacts,
  type MembershipRisk,
  membershipChangeBlocker,
  memberDisplayName,
  removalRisk,
  replacementBlocker,
} from '@conclave/diagnostics';
import { InsightService } from '@conclave/wire';
import type { ClusterSnapshot } from '../overview/cluster-snapshot.js';
import { Checkbox } from '../components/controls.js';
import { Dialog } from '../components/dialog.js';
import { Notice } from '../components/layout.js';
import { updateParams, route } from '../route.js';
import { requireClient } from '../session.js';
import { addLearner, clientUrlFor, removeMember } from './changes.js';

export type MembershipChange =
  | { readonly what: 'add' }
  | { readonly what: 'lead' | 'replace' | 'remove'; readonly of: MemberFacts };

interface ChangeProps {
  readonly snapshot: ClusterSnapshot;
  readonly onClose: () => void;
  /** Receives a message that describes the result. */
  readonly onDone: (text: string) => void;
}

export function MembershipDialog({
  change,
  ...props
}: ChangeProps & { readonly change: MembershipChange }): VNode {
  // Evaluated only on opening, so that a change in progress does not replace its own dialog.
  const [problem] = useState(() => membershipChangeBlocker(props.snapshot.cluster.members));
  if (problem !== null) return <NoQuorum problem={problem} onClose={props.onClose} />;
  if (change.what === 'add') return <AddDialog {...props} />;
  const { ID } = change.of.member;
  // Use the latest facts, because polling continues while the dialog is open.
  const of = props.snapshot.cluster.members.find(({ member }) => member.ID === ID) ?? change.of;
  switch (change.what) {
    case 'lead':
      return <TransferLeadershipDialog {...props} of={of} />;
    case 'replace':
      return <ReplaceDialog {...props} of={of} />;
    case 'remove':
      return <RemoveDialog {...props} of={of} />;
  }
}

function NoQuorum({
  problem,
  onClose,
}: {
  readonly problem: string;
  readonly onClose: () => void;
}): VNode {
  return (
    <Dialog title="Cannot change membership" onClose={onClose}>
      <Notice tone="bad" title="Quorum is lost">
        {problem}
      </Notice>
      <p>
        If a majority of members is permanently lost, restart one surviving member with{' '}
        <code>--force-new-cluster</code>. Do not do this if the other members might return, because
        it would cause a split brain.
      </p>
    </Dialog>
  );
}

interface NewMember {
  readonly name: string;
  readonly peer: string;
  /** If empty, it is derived from the peer URL. */
  readonly client: string;
}

function showJoinProgress(id: bigint, { name, peer, client }: NewMember, stays = false): void {
  updateParams({
    join: hexId(id),
    name: name.trim(),
    client: client.trim() || clientUrlFor(peer),
    stays: stays ? 'learner' : '',
  });
}

export function hideJoinProgress(): void {
  updateParams({ join: '', name: '', client: '', stays: '' });
}

function isComplete({ name, peer }: NewMember): boolean {
  return name.trim() !== '' && parsePeerUrls([peer]) !== null;
}

function AddDialog({ snapshot, onClose }: ChangeProps): VNode {
  const [newMember, setNewMember] = useState<NewMember>({ name: '', peer: '', client: '' });
  const [stays, setStays] = useState(false);
  const other = snapshot.cluster.members.find(({ member }) => member.isLearner);
  return (
    <Dialog
      title="Add member"
      onClose={onClose}
      isReady={isComplete(newMember)}
      action={{
        name: 'Add',
        run: async () =>
          showJoinProgress(
            await addLearner(requireClient(), [newMember.peer.trim()]),
            newMember,
            stays,
          ),
      }}
    >
      <p>
        The new member joins as a learner, which replicates data but does not vote, so quorum is not
        affected. The next step shows the command to start it.
      </p>
      {other !== undefined && (
        <Notice tone="warn" title={`${memberDisplayName(other)} is already a learner`}>
          By default, a cluster allows only one learner. Promote or remove it first.
        </Notice>
      )}
      <NewMemberFields of={newMember} onInput={setNewMember} />
      <Checkbox checked={!stays} onChange={(checked) => setStays(!checked)}>
        Promote to voting member once it has caught up
      </Checkbox>
    </Dialog>
  );
}

function NewMemberFields({
  of,
  onInput,
}: {
  readonly of: NewMember;
  readonly onInput: (newMember: NewMember) => void;
}): VNode {
  return (
    <>
      <label>
        Name
        <input
          required
          autofocus
          autocomplete="off"
          value={of.name}
          placeholder="n4"
          onInput={(event) => onInput({ ...of, name: event.currentTarget.value })}
        />
      </label>
      <label>
        Peer URL
        <input
          required
          autocomplete="off"
          inputMode="url"
          value={of.peer}
          placeholder="http://10.0.0.4:2380"
          onInput={(event) => onInput({ ...of, peer: event.currentTarget.value })}
        />
        <span class="muted">The URL that other members connect to.</span>
      </label>
      <label>
        Client URL
        <input
          autocomplete="off"
          inputMode="url"
          value={of.client}
          placeholder={clientUrlFor(of.peer) || 'http://10.0.0.4:2379'}
          onInput={(event) => onInput({ ...of, client: event.currentTarget.value })}
        />
        <span class="muted">The URL that clients connect to. Used only in the start command.</span>
      </label>
    </>
  );
}

type MemberChangeProps = ChangeProps & { readonly of: MemberFacts };

function TransferLeadershipDialog({ of, onClose, onDone }: MemberChangeProps): VNode {
  const name = memberDisplayName(of);
  return (
    <Dialog
      title={`Transfer leadership to ${name}`}
      onClose={onClose}
      action={{
        name: 'Transfer leadership',
        run: async () => {
          await requireClient().request(InsightService.moveLeader, { targetID: of.member.ID });
          onDone(`${name} is now the leader`);
        },
      }}
    >
      <p>Writes pause briefly during the transfer. No data is lost, and clients stay connected.</p>
    </Dialog>
  );
}

function ReplaceDialog({ of, snapshot, onClose }: MemberChangeProps): VNode {
  const { member } = of;
  const start = { name: member.name, peer: member.peerURLs[0] ?? '', client: '' };
  const [newMember, setNewMember] = useState<NewMember>({
    ...start,
    client: member.clientURLs[0] ?? '',
  });
  // Once the member is removed, a retry skips the removal and its preconditions.
  const removed = useRef(false);
  const peerURLs = [newMember.peer.trim()];
  const wanted = { id: member.ID, peerURLs, force: false };
  const problem = removed.current ? null : replacementBlocker(wanted, snapshot.cluster.members);
  return (
    <Dialog
      title={`Replace ${memberDisplayName(of)}`}
      onClose={onClose}
      isReady={problem === null && isComplete(newMember)}
      action={{
        name: 'Replace',
        isDestructive: true,
        run: async () => {
          if (!removed.current) await removeMember(requireClient(), member.ID);
          removed.current = true;
          showJoinProgress(await addLearner(requireClient(), peerURLs), newMember);
        },
      }}
    >
      <p>
        Replace a member if its host or data is permanently lost. The failed member is removed
        first. The new member then joins as a learner and is promoted once it has caught up.
      </p>
      <NewMemberFields of={newMember} onInput={setNewMember} />
      {problem !== null && (
        <Notice tone="warn" title="Cannot replace this member">
          {escapeText(problem)}
        </Notice>
      )}
    </Dialog>
  );
}

function RemoveDialog({ of, snapshot, onClose, onDone }: MemberChangeProps): VNode {
  const [isConfirmed, setConfirmed] = useState(false);
  const name = memberDisplayName(of);
  const risk = removalRisk(of, snapshot.cluster.members);
  const isServing = of.member.clientURLs.some((url) => url.startsWith(location.origin));
  return (
    <Dialog
      title={`Remove ${name}`}
      onClose={onClose}
      isReady={risk.level !== 'quorum' || isConfirmed}
      action={{
        name: 'Remove',
        isDestructive: true,
        run: async () => {
          await removeMember(requireClient(), of.member.ID);
          if (route.value.params['join'] === hexId(of.member.ID)) hideJoinProgress();
          onDone(`${name} was removed. If its process is running, it exits automatically.`);
        },
      }}
    >
      <RiskNotice of={risk} />
      {risk.level === 'quorum' && (
        <Checkbox checked={isConfirmed} onChange={setConfirmed}>
          I understand that the cluster will become unavailable
        </Checkbox>
      )}
      <p>
        A removed member cannot rejoin with its existing data. Empty its data directory before you
        reuse it.
        {isServing &&
          ` ${name} serves this console, so you will need to reopen the console on another member.`}
      </p>
    </Dialog>
  );
}

function RiskNotice({ of: { level, text } }: { readonly of: MembershipRisk }): VNode {
  if (level === 'none') return <p>{text}</p>;
  const [tone, title] =
    level === 'quorum'
      ? (['bad', 'This removal is unsafe'] as const)
      : (['warn', 'Fault tolerance will decrease'] as const);
  return (
    <Notice tone={tone} title={title}>
      {text}
    </Notice>
  );
}
