/** Dialogs that confirm membership changes and describe their risks. */
import { escapeText, hexId, parsePeerUrls } from '@conclave/base';
import {
  type LearnerProgress,
  type MemberFacts,
  type MembershipRisk,
  discoveryState,
  exampleUrl,
  faultTolerance,
  learnerProgress,
  memberDisplayName,
  membershipChangeBlocker,
  otherFlagsText,
  plaintextPeerWarning,
  promotionRisk,
  removalRisk,
  replacementBlocker,
  startCommandLines,
} from '@conclave/diagnostics';
import type { ClientError } from '@conclave/sdk';
import { InsightService } from '@conclave/wire';
import type { RenderableProps, VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { Checkbox, Field } from '../components/controls.js';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { Card, Command, Notice } from '../components/layout.js';
import { ErrorNotice } from '../components/query-view.js';
import type { ClusterSnapshot } from '../overview/cluster-snapshot.js';
import { toClientError } from '../query.js';
import { route, updateParams } from '../route.js';
import { useClientEffect } from '../login-session.js';
import { addLearner, clientUrlFor, isNameTaken, promoteMember, removeMember } from './changes.js';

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
  if (problem !== null) return <NoQuorum {...props} problem={problem} />;
  if (change.what === 'add') return <AddDialog {...props} />;
  const { ID } = change.of.member;
  // Use the latest facts, because polling continues while the dialog is open.
  const of = props.snapshot.cluster.members.find(({ member }) => member.ID === ID) ?? change.of;
  const dialogs = { lead: TransferLeadershipDialog, replace: ReplaceDialog, remove: RemoveDialog };
  const MemberDialog = dialogs[change.what];
  return <MemberDialog {...props} of={of} />;
}

function NoQuorum({ problem, onClose }: ChangeProps & { readonly problem: string }): VNode {
  return (
    <Dialog title="Cannot change membership" onClose={onClose}>
      <Notice tone="bad" title="Quorum is lost">
        {problem}
      </Notice>
      <p>
        If they are permanently lost, keep every data directory and run{' '}
        <code>conclavectl doctor</code>. It compares the remaining copies, and shows what each
        choice would lose.
      </p>
    </Dialog>
  );
}

interface NewMember {
  readonly name: string;
  readonly peer: string;
  /** If empty, it is derived from the peer URL. */
  readonly client: string;
  /** The member that it replaces, whose name it may take. */
  readonly replacedID?: bigint;
}

function showJoinProgress(id: bigint, { name, client }: NewMember, stays = false): void {
  updateParams({
    join: hexId(id),
    name: name.trim(),
    client: client.trim(),
    stays: stays ? 'learner' : '',
  });
}

export function hideJoinProgress(): void {
  updateParams({ join: '', name: '', client: '', stays: '' });
}

function hasTakenName({ name, replacedID }: NewMember, { cluster }: ClusterSnapshot): boolean {
  const members = cluster.members.map(({ member }) => member);
  return isNameTaken(name, members, replacedID);
}

function isValid(of: NewMember, snapshot: ClusterSnapshot): boolean {
  return of.name.trim() !== '' && !hasTakenName(of, snapshot) && parsePeerUrls([of.peer]) !== null;
}

function AddDialog({ snapshot, onClose }: ChangeProps): VNode {
  const [newMember, setNewMember] = useState<NewMember>({ name: '', peer: '', client: '' });
  const [stays, setStays] = useState(false);
  const other = snapshot.cluster.members.find(({ member }) => member.isLearner);
  const run: DialogAction = async (client) => {
    showJoinProgress(await addLearner(client, [newMember.peer.trim()]), newMember, stays);
  };
  const isReady = isValid(newMember, snapshot);
  return (
    <Dialog title="Add member" onClose={onClose} isReady={isReady} action={{ name: 'Add', run }}>
      <p>
        The new member joins as a learner, which replicates data but does not vote, so quorum is not
        affected. The next step shows the command to start it.
      </p>
      {other !== undefined && (
        <Notice tone="warn" title={`${memberDisplayName(other)} is already a learner`}>
          By default, a cluster allows only one learner. Promote or remove it first.
        </Notice>
      )}
      <NewMemberFields of={newMember} snapshot={snapshot} onInput={setNewMember} />
      <Checkbox checked={!stays} onChange={(checked) => setStays(!checked)}>
        Promote to voting member once it has caught up
      </Checkbox>
    </Dialog>
  );
}

interface NewMemberFieldsProps {
  readonly of: NewMember;
  readonly snapshot: ClusterSnapshot;
  readonly onInput: (newMember: NewMember) => void;
}

function NewMemberFields({ of, snapshot, onInput }: NewMemberFieldsProps): VNode {
  const members = snapshot.cluster.members.map(({ member }) => member);
  const warning = plaintextPeerWarning([of.peer.trim()], members);
  const bind = (field: 'name' | 'peer' | 'client') => ({
    value: of[field],
    onInput: (value: string) => onInput({ ...of, [field]: value }),
  });
  return (
    <>
      <Field label="Name" required autofocus placeholder="n4" {...bind('name')} />
      {hasTakenName(of, snapshot) && (
        <p class="fault" role="alert">
          A member named {of.name.trim()} already exists. Choose another name.
        </p>
      )}
      <Field
        label="Peer URL"
        required
        inputMode="url"
        placeholder={exampleUrl(members, 'peerURLs', '10.0.0.4')}
        hint="The URL that other members connect to."
        {...bind('peer')}
      />
      {warning !== null && (
        <Notice tone="warn" title="This peer URL does not use TLS">
          {warning}.
        </Notice>
      )}
      <Field
        label="Client URL"
        inputMode="url"
        placeholder={
          clientUrlFor(of.peer, members) || exampleUrl(members, 'clientURLs', '10.0.0.4')
        }
        hint="The URL that clients connect to. Used only in the start command."
        {...bind('client')}
      />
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
        run: async (client) => {
          await client.request(InsightService.moveLeader, { targetID: of.member.ID });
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
  const [peer = '', url = ''] = [member.peerURLs[0], member.clientURLs[0]];
  const [newMember, setNewMember] = useState<NewMember>({
    name: member.name,
    peer,
    client: url,
    replacedID: member.ID,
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
      isReady={problem === null && isValid(newMember, snapshot)}
      action={{
        name: 'Replace',
        isDestructive: true,
        run: async (client) => {
          if (!removed.current) await removeMember(client, member.ID);
          removed.current = true;
          showJoinProgress(await addLearner(client, peerURLs), newMember);
        },
      }}
    >
      <p>
        Replace a member if its host or data is permanently lost. The failed member is removed
        first. The new member then joins as a learner and is promoted once it has caught up.
      </p>
      <NewMemberFields of={newMember} snapshot={snapshot} onInput={setNewMember} />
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
        run: async (client) => {
          await removeMember(client, of.member.ID);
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
        A removed member cannot rejoin with its existing data. Move its data aside before you reuse
        the directory.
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

// Follows a new member from learner to voter. The state is in the URL (`join`, `name` and
// `client`), so the flow survives a reload and can be shared.

interface JoinProgressProps {
  /** The member ID in hex. */
  readonly id: string;
  readonly snapshot: ClusterSnapshot;
  readonly mayPromote: boolean;
}

export function JoinProgress({ id, snapshot, mayPromote }: JoinProgressProps): VNode {
  const { params } = route.value;
  const all = snapshot.cluster.members;
  const one = all.find(({ member }) => hexId(member.ID) === id);
  const state: LearnerProgress =
    one === undefined ? { type: 'removed' } : learnerProgress(one.member.ID, all);
  const stays = params['stays'] === 'learner';
  const failure = usePromotion(
    mayPromote && !stays && state.type === 'ready' ? one : undefined,
    snapshot,
  );
  const name = escapeText(one?.member.name || params['name'] || 'new member');
  const close = <button onClick={hideJoinProgress}>Close</button>;
  if (one === undefined || state.type === 'removed') {
    return <Notice tone="quiet" title="This member is not in the cluster" action={close} />;
  }
  if (state.type === 'voter') {
    return (
      <Notice tone="good" title={`${name} is now a voting member`} action={close}>
        {faultTolerance(all).text}.
      </Notice>
    );
  }
  const isStarted = one.member.name !== '';
  return (
    <Card title={`Adding ${name}`} actions={close}>
      <ol class="steps">
        <Step state="done">Added as a learner. Quorum is not affected.</Step>
        <Step state={isStarted ? 'done' : 'now'}>
          {isStarted ? 'Started.' : <StartCommand one={one} snapshot={snapshot} />}
        </Step>
        <Step state={isStarted ? 'now' : 'next'}>
          {isStarted ? (
            <CatchUpProgress state={state} />
          ) : (
            'The learner catches up with the leader.'
          )}
        </Step>
        {!stays && (
          <Step state="next">
            {mayPromote
              ? 'The learner is promoted automatically if you keep this page open.'
              : 'A user with the root role must promote the learner.'}{' '}
            {promotionRisk({ ...one, member: { ...one.member, name } }, all).text}
          </Step>
        )}
      </ol>
      {failure !== null && <ErrorNotice error={failure} />}
    </Card>
  );
}

/** Attempts the promotion after each poll. Returns the error of the last attempt, if any. */
function usePromotion(one: MemberFacts | undefined, { atMs }: ClusterSnapshot): ClientError | null {
  const [failure, setFailure] = useState<ClientError | null>(null);
  const isLoading = useRef(false);
  useClientEffect(
    (client) => {
      if (one === undefined || isLoading.current) return;
      isLoading.current = true;
      promoteMember(client, one.member.ID)
        .then(
          () => setFailure(null),
          (error: unknown) => setFailure(toClientError(error)),
        )
        .finally(() => (isLoading.current = false));
    },
    [atMs, one === undefined],
  );
  return failure;
}

function StartCommand({
  one,
  snapshot,
}: Pick<JoinProgressProps, 'snapshot'> & { readonly one: MemberFacts }): VNode {
  const { params } = route.value;
  const name = params['name'] || 'NAME';
  const members = snapshot.cluster.members.map(({ member }) => member);
  const start = {
    name,
    dataDirectory: `${name}.etcd`,
    clientURLs:
      params['client'] || clientUrlFor(one.member.peerURLs[0] ?? '', members) || 'CLIENT_URL',
  };
  return (
    <div class="stack">
      <p>Start the member on its host with an empty data directory. {otherFlagsText(members)}</p>
      <Command>{startCommandLines(start, one.member, members).join('\n')}</Command>
      {discoveryState(snapshot.cluster.members).state !== 'unused' && (
        <p>
          If the other members use discovery, restart this member once it has joined, with their
          discovery flags instead of <code>--initial-cluster</code>.
        </p>
      )}
      <p class="muted">Waiting for the member to start…</p>
    </div>
  );
}

function CatchUpProgress({ state }: { readonly state: LearnerProgress }): VNode {
  const percent = 'percent' in state ? state.percent : null;
  const text = 'text' in state ? state.text : '';
  return (
    <div class="stack">
      <p>Catching up with the leader: {text}.</p>
      {percent !== null && <progress max={100} value={percent} aria-label="Replication progress" />}
    </div>
  );
}

function Step({
  state,
  children,
}: RenderableProps<{ readonly state: 'done' | 'now' | 'next' }>): VNode {
  return (
    <li class={state} aria-current={state === 'now' ? 'step' : undefined}>
      {children}
    </li>
  );
}
