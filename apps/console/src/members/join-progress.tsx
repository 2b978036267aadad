/**
 * Follows a new member from learner to voter. The state is in the URL (`join`, `name` and
 * `client`), so the flow survives a reload and can be shared.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { hexId, escapeText } from '@conclave/base';
import {
  type MemberFacts,
  type LearnerProgress,
  learnerProgress,
  promotionRisk,
  startCommandLines,
  faultTolerance,
} from '@conclave/diagnostics';
import type { ClientError } from '@conclave/sdk';
import { toClientError } from '../query.js';
import type { ClusterSnapshot } from '../overview/cluster-snapshot.js';
import { Command } from '../components/command.js';
import { ErrorNotice } from '../components/query-view.js';
import { Card, Notice } from '../components/layout.js';
import { route } from '../route.js';
import { session } from '../session.js';
import { hideJoinProgress } from './change-dialogs.js';
import { promoteMember } from './changes.js';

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
  useEffect(() => {
    const { value: now } = session;
    if (one === undefined || now.type !== 'open' || isLoading.current) return;
    isLoading.current = true;
    promoteMember(now.client, one.member.ID)
      .then(
        () => setFailure(null),
        (error: unknown) => setFailure(toClientError(error)),
      )
      .finally(() => (isLoading.current = false));
  }, [atMs, one === undefined]);
  return failure;
}

function StartCommand({
  one,
  snapshot,
}: {
  readonly one: MemberFacts;
  readonly snapshot: ClusterSnapshot;
}): VNode {
  const { params } = route.value;
  const name = params['name'] || 'NAME';
  const start = {
    name,
    dataDirectory: `${name}.etcd`,
    clientURLs: params['client'] || 'CLIENT_URL',
  };
  const members = snapshot.cluster.members.map(({ member }) => member);
  const isSecure = one.member.peerURLs.some((url) => url.startsWith('https'));
  return (
    <div class="stack">
      <p>
        Start the member on its host with an empty data directory
        {isSecure && ' and the same TLS flags as the other members'}:
      </p>
      <Command>{startCommandLines(start, one.member, members).join('\n')}</Command>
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
}: {
  readonly state: 'done' | 'now' | 'next';
  readonly children: ComponentChildren;
}): VNode {
  return (
    <li class={state} aria-current={state === 'now' ? 'step' : undefined}>
      {children}
    </li>
  );
}
