/** The questions before a change of the members: each says what it risks. */
import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { hexId, parsePeerUrls, shownText } from '@conclave/base';
import {
  type MemberFacts,
  type Risk,
  changeFault,
  nameOf,
  removalRisk,
  replaceFault,
} from '@conclave/diagnostics';
import { InsightService } from '@conclave/wire';
import type { Sight } from '../overview/sight.js';
import { Checkbox } from '../parts/controls.js';
import { Dialog } from '../parts/dialog.js';
import { Notice } from '../parts/layout.js';
import { goWith, place } from '../place.js';
import { openClient } from '../session.js';
import { addLearner, clientUrlFor, removeMember } from './changes.js';

export type Change =
  | { readonly what: 'add' }
  | { readonly what: 'lead' | 'replace' | 'remove'; readonly of: MemberFacts };

interface ChangeProps {
  readonly sight: Sight;
  readonly onClose: () => void;
  /** How it ended, in a sentence. */
  readonly onDone: (text: string) => void;
}

export function ChangeDialog({
  change,
  ...props
}: ChangeProps & { readonly change: Change }): VNode {
  // As it was when the question was asked: a dialog that is at work does not give way.
  const [fault] = useState(() => changeFault(props.sight.cluster.members));
  if (fault !== null) return <NoQuorum fault={fault} onClose={props.onClose} />;
  if (change.what === 'add') return <AddDialog {...props} />;
  const { ID } = change.of.member;
  // As it is by now, for the list goes on behind the question.
  const of = props.sight.cluster.members.find(({ member }) => member.ID === ID) ?? change.of;
  switch (change.what) {
    case 'lead':
      return <LeadDialog {...props} of={of} />;
    case 'replace':
      return <ReplaceDialog {...props} of={of} />;
    case 'remove':
      return <RemoveDialog {...props} of={of} />;
  }
}

function NoQuorum({
  fault,
  onClose,
}: {
  readonly fault: string;
  readonly onClose: () => void;
}): VNode {
  return (
    <Dialog title="Cannot change membership" onClose={onClose}>
      <Notice tone="bad" title="Quorum is lost">
        {fault}
      </Notice>
      <p>
        If a majority of members is permanently lost, restart one surviving member with{' '}
        <code>--force-new-cluster</code>. Do not do this if the other members might return, because
        it would cause a split brain.
      </p>
    </Dialog>
  );
}

interface Newcomer {
  readonly name: string;
  readonly peer: string;
  /** Empty: beside the peer URL. */
  readonly client: string;
}

function follow(id: bigint, { name, peer, client }: Newcomer, stays = false): void {
  goWith({
    join: hexId(id),
    name: name.trim(),
    client: client.trim() || clientUrlFor(peer),
    stays: stays ? 'learner' : '',
  });
}

export function stopFollowing(): void {
  goWith({ join: '', name: '', client: '', stays: '' });
}

function isComplete({ name, peer }: Newcomer): boolean {
  return name.trim() !== '' && parsePeerUrls([peer]) !== null;
}

function AddDialog({ sight, onClose }: ChangeProps): VNode {
  const [newcomer, setNewcomer] = useState<Newcomer>({ name: '', peer: '', client: '' });
  const [stays, setStays] = useState(false);
  const other = sight.cluster.members.find(({ member }) => member.isLearner);
  return (
    <Dialog
      title="Add member"
      onClose={onClose}
      isReady={isComplete(newcomer)}
      action={{
        name: 'Add',
        run: async () =>
          follow(await addLearner(openClient(), [newcomer.peer.trim()]), newcomer, stays),
      }}
    >
      <p>
        The new member joins as a learner, which replicates data but does not vote, so quorum is not
        affected. The next step shows the command to start it.
      </p>
      {other !== undefined && (
        <Notice tone="warn" title={`${nameOf(other)} is already a learner`}>
          By default, a cluster allows only one learner. Promote or remove it first.
        </Notice>
      )}
      <NewcomerFields of={newcomer} onInput={setNewcomer} />
      <Checkbox checked={!stays} onChange={(checked) => setStays(!checked)}>
        Promote to voting member once it has caught up
      </Checkbox>
    </Dialog>
  );
}

function NewcomerFields({
  of,
  onInput,
}: {
  readonly of: Newcomer;
  readonly onInput: (newcomer: Newcomer) => void;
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

type OfOne = ChangeProps & { readonly of: MemberFacts };

function LeadDialog({ of, onClose, onDone }: OfOne): VNode {
  const name = nameOf(of);
  return (
    <Dialog
      title={`Transfer leadership to ${name}`}
      onClose={onClose}
      action={{
        name: 'Transfer leadership',
        run: async () => {
          await openClient().request(InsightService.moveLeader, { targetID: of.member.ID });
          onDone(`${name} is now the leader`);
        },
      }}
    >
      <p>Writes pause briefly during the transfer. No data is lost, and clients stay connected.</p>
    </Dialog>
  );
}

function ReplaceDialog({ of, sight, onClose }: OfOne): VNode {
  const { member } = of;
  const start = { name: member.name, peer: member.peerURLs[0] ?? '', client: '' };
  const [newcomer, setNewcomer] = useState<Newcomer>({
    ...start,
    client: member.clientURLs[0] ?? '',
  });
  // The dialog stays as it was asked for, also while the list changes behind it.
  const removed = useRef(false);
  const peerURLs = [newcomer.peer.trim()];
  const wanted = { id: member.ID, peerURLs, force: false };
  const fault = removed.current ? null : replaceFault(wanted, sight.cluster.members);
  return (
    <Dialog
      title={`Replace ${nameOf(of)}`}
      onClose={onClose}
      isReady={fault === null && isComplete(newcomer)}
      action={{
        name: 'Replace',
        isRisky: true,
        run: async () => {
          if (!removed.current) await removeMember(openClient(), member.ID);
          removed.current = true;
          follow(await addLearner(openClient(), peerURLs), newcomer);
        },
      }}
    >
      <p>
        Replace a member if its host or data is permanently lost. The failed member is removed
        first. The new member then joins as a learner and is promoted once it has caught up.
      </p>
      <NewcomerFields of={newcomer} onInput={setNewcomer} />
      {fault !== null && (
        <Notice tone="warn" title="Cannot replace this member">
          {shownText(fault)}
        </Notice>
      )}
    </Dialog>
  );
}

function RemoveDialog({ of, sight, onClose, onDone }: OfOne): VNode {
  const [isSure, setSure] = useState(false);
  const name = nameOf(of);
  const risk = removalRisk(of, sight.cluster.members);
  const isServing = of.member.clientURLs.some((url) => url.startsWith(location.origin));
  return (
    <Dialog
      title={`Remove ${name}`}
      onClose={onClose}
      isReady={risk.level !== 'quorum' || isSure}
      action={{
        name: 'Remove',
        isRisky: true,
        run: async () => {
          await removeMember(openClient(), of.member.ID);
          if (place.value.params['join'] === hexId(of.member.ID)) stopFollowing();
          onDone(`${name} was removed. If its process is running, it exits automatically.`);
        },
      }}
    >
      <RiskNotice of={risk} />
      {risk.level === 'quorum' && (
        <Checkbox checked={isSure} onChange={setSure}>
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

function RiskNotice({ of: { level, text } }: { readonly of: Risk }): VNode {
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
