/**
 * A new member on its way to become a voter. What it takes stands in the address (`join`, `name`,
 * `client`), so the way goes on where it was after the page was loaded anew, and for a colleague.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { hexId, shownText } from '@conclave/base';
import {
  type MemberFacts,
  type NewcomerState,
  newcomerState,
  promotionRisk,
  startingLines,
  survivalOf,
} from '@conclave/diagnostics';
import type { ClientError } from '@conclave/sdk';
import { failureOf } from '../asked.js';
import type { Sight } from '../overview/sight.js';
import { Command } from '../parts/command.js';
import { Failure } from '../parts/failure.js';
import { Card, Notice } from '../parts/layout.js';
import { place } from '../place.js';
import { session } from '../session.js';
import { stopFollowing } from './change-dialogs.js';
import { promoteMember } from './changes.js';

interface JoiningProps {
  /** In hex. */
  readonly id: string;
  readonly sight: Sight;
  readonly mayPromote: boolean;
}

export function Joining({ id, sight, mayPromote }: JoiningProps): VNode {
  const { params } = place.value;
  const all = sight.cluster.members;
  const one = all.find(({ member }) => hexId(member.ID) === id);
  const state: NewcomerState =
    one === undefined ? { type: 'removed' } : newcomerState(one.member.ID, all);
  const stays = params['stays'] === 'learner';
  const failure = usePromotion(
    mayPromote && !stays && state.type === 'ready' ? one : undefined,
    sight,
  );
  const name = shownText(one?.member.name || params['name'] || 'new member');
  const close = <button onClick={stopFollowing}>Close</button>;
  if (one === undefined || state.type === 'removed') {
    return <Notice tone="quiet" title="This member is not in the cluster" action={close} />;
  }
  if (state.type === 'voter') {
    return (
      <Notice tone="good" title={`${name} is now a voting member`} action={close}>
        {survivalOf(all).text}.
      </Notice>
    );
  }
  const isStarted = one.member.name !== '';
  return (
    <Card title={`Adding ${name}`} actions={close}>
      <ol class="steps">
        <Step state="done">Added as a learner. Quorum is not affected.</Step>
        <Step state={isStarted ? 'done' : 'now'}>
          {isStarted ? 'Started.' : <StartIt one={one} sight={sight} />}
        </Step>
        <Step state={isStarted ? 'now' : 'next'}>
          {isStarted ? <Copying state={state} /> : 'The learner catches up with the leader.'}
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
      {failure !== null && <Failure of={failure} />}
    </Card>
  );
}

/** Promotes it, as often as the cluster was looked at. Answers why that cannot be. */
function usePromotion(one: MemberFacts | undefined, { atMs }: Sight): ClientError | null {
  const [failure, setFailure] = useState<ClientError | null>(null);
  const isAsking = useRef(false);
  useEffect(() => {
    const { value: now } = session;
    if (one === undefined || now.type !== 'open' || isAsking.current) return;
    isAsking.current = true;
    promoteMember(now.client, one.member.ID)
      .then(
        () => setFailure(null),
        (error: unknown) => setFailure(failureOf(error)),
      )
      .finally(() => (isAsking.current = false));
  }, [atMs, one === undefined]);
  return failure;
}

function StartIt({ one, sight }: { readonly one: MemberFacts; readonly sight: Sight }): VNode {
  const { params } = place.value;
  const name = params['name'] || 'NAME';
  const start = {
    name,
    dataDirectory: `${name}.etcd`,
    clientURLs: params['client'] || 'CLIENT_URL',
  };
  const members = sight.cluster.members.map(({ member }) => member);
  const isSecure = one.member.peerURLs.some((url) => url.startsWith('https'));
  return (
    <div class="stack">
      <p>
        Start the member on its host with an empty data directory
        {isSecure && ' and the same TLS flags as the other members'}:
      </p>
      <Command>{startingLines(start, one.member, members).join('\n')}</Command>
      <p class="muted">Waiting for the member to start…</p>
    </div>
  );
}

function Copying({ state }: { readonly state: NewcomerState }): VNode {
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
