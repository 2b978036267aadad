/**
 * The entry point of the discovery service's page, which creates tokens and follows a cluster's
 * bootstrap through server-sent events. It reuses the console's components, but connects only to
 * the discovery service.
 */
import { type VNode, render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { bootstrapConflict } from './bootstrap-state.js';
import { ignoreDoubleClicks } from './components/double-click.js';
import { Card, Command, Notice, Tag } from './components/layout.js';
import { timeText } from './format/units.js';
import './style/discovery.css';

/** The JSON that the discovery API returns. */
interface BootstrapCluster {
  readonly url: string;
  readonly size: number;
  readonly registered: number;
  readonly isComplete: boolean;
  readonly createdAt: string | null;
  readonly expiresAt: string | null;
  readonly members: readonly BootstrapMember[];
  /** Null until the cluster's leader has published its membership. */
  readonly current: CurrentCluster | null;
}

interface CurrentCluster {
  readonly clusterId: string;
  readonly publishedAt: string;
  readonly members: readonly (Omit<BootstrapMember, 'isFounder'> & {
    readonly isLearner: boolean;
  })[];
}

interface BootstrapMember {
  readonly id: string;
  /** Null if the registration does not have the form `name=URL`. */
  readonly name: string | null;
  readonly peerURLs: readonly string[];
  /** False if the member registered after the cluster was full. */
  readonly isFounder: boolean;
}

const [, base = '/', token = ''] = /^(.*?\/)(?:ui\/([^/]+)\/?)?$/.exec(location.pathname) ?? [];
const api = `${base}v1/clusters`;

function Discovery(): VNode {
  const [errorText, setErrorText] = useState('');
  return (
    <main class="discovery">
      <h1>
        <a href={base}>
          <img src="./icon.svg" alt="" width="24" height="24" />
          Conclave discovery
        </a>
      </h1>
      <div id="trouble">{errorText !== '' && <Notice tone="bad" title={errorText} />}</div>
      {token === '' ? (
        <NewToken onError={setErrorText} />
      ) : (
        <BootstrapProgress onError={setErrorText} />
      )}
    </main>
  );
}

interface ErrorProps {
  /** An empty text clears the error. */
  readonly onError: (errorText: string) => void;
}

function NewToken({ onError }: ErrorProps): VNode {
  const [size, setSize] = useState(3);
  const create = async (event: Event): Promise<void> => {
    event.preventDefault();
    try {
      const response = await fetch(api, {
        method: 'POST',
        body: JSON.stringify({ size }),
      });
      const body = (await response.json()) as { token: string; error?: { message: string } };
      if (response.ok) location.assign(`${base}ui/${body.token}`);
      else
        onError(
          body.error?.message ?? `The discovery service returned HTTP status ${response.status}.`,
        );
    } catch {
      onError('The discovery service is unreachable.');
    }
  };
  return (
    <Card title="Bootstrap a new cluster">
      <form id="create" class="stack" onSubmit={(event) => void create(event)}>
        <p>
          Create a discovery token for a cluster of the given size. The cluster starts once that
          many members have registered. Further members join only as replacements, or with{' '}
          <code>--grow-to</code>.
        </p>
        <div class="row">
          <label class="check">
            Cluster size
            <input
              type="number"
              min="1"
              max="64"
              required
              value={size}
              onInput={({ currentTarget }) => setSize(currentTarget.valueAsNumber)}
            />
          </label>
          <button class="main">Create token</button>
        </div>
      </form>
    </Card>
  );
}

function BootstrapProgress({ onError }: ErrorProps): VNode {
  const [cluster, setCluster] = useState<BootstrapCluster | null>(null);
  useEffect(() => {
    const source = new EventSource(`${api}/${encodeURIComponent(token)}/events`);
    source.addEventListener('cluster', ({ data }: MessageEvent<string>) => {
      onError('');
      setCluster(JSON.parse(data) as BootstrapCluster);
    });
    source.addEventListener('gone', () => {
      source.close();
      onError('This token was deleted or has expired.');
    });
    source.addEventListener('error', () => {
      const isClosed = source.readyState === EventSource.CLOSED;
      onError(
        isClosed
          ? 'Token not found. It may have expired.'
          : 'The discovery service is unreachable. Retrying…',
      );
    });
    return () => source.close();
  }, []);
  return cluster === null ? <p class="loading">Loading…</p> : <Cluster of={cluster} />;
}

function Cluster({ of }: { readonly of: BootstrapCluster }): VNode {
  const { size, members } = of;
  const conflict = of.current === null ? bootstrapConflict(members) : null;
  const isComplete = of.isComplete && conflict === null;
  const registered = Math.min(of.registered, size);
  useEffect(() => {
    document.title = `${registered}/${size} – Conclave discovery`;
  }, [registered, size]);
  const open = Array.from({ length: Math.max(0, size - members.length) }, (_, i) => i);
  return (
    <>
      {of.current !== null && <CurrentMembers of={of.current} />}
      {conflict !== null && (
        <Notice tone="bad" title={`The cluster cannot start: ${conflict}`}>
          Create a new token, and start each member with its own <code>--name</code> and an empty
          data directory.
        </Notice>
      )}
      <Card>
        <p id="state" aria-live="polite">
          {isComplete
            ? `Complete: ${size} of ${size} members have registered.`
            : `${registered} of ${size} members have registered.`}
        </p>
        <progress max={size} value={registered} aria-label="Registered members" />
        <ol id="members">
          {members.map((member) => (
            <Member key={member.id} of={member} />
          ))}
          {open.map((i) => (
            <li key={`open ${i}`} class="open">
              Waiting for member {members.length + i + 1}
            </li>
          ))}
        </ol>
      </Card>
      {conflict === null && <NextSteps of={of} />}
    </>
  );
}

function CurrentMembers({ of }: { readonly of: CurrentCluster }): VNode {
  return (
    <Card title="Current members">
      <ol id="current">
        {of.members.map(({ id, name, peerURLs, isLearner }) => (
          <li key={id} class="here">
            <strong>{name || id}</strong>
            <span>{peerURLs.join(', ')}</span>
            {isLearner && <Tag tone="quiet">Learner</Tag>}
          </li>
        ))}
      </ol>
      <p class="muted">
        Published by cluster {of.clusterId} on {timeText(Date.parse(of.publishedAt))}.
      </p>
    </Card>
  );
}

function Member({ of }: { readonly of: BootstrapMember }): VNode {
  return (
    <li class={of.isFounder ? 'here' : 'late'}>
      <strong>{of.name ?? of.id}</strong>
      <span>{of.peerURLs.join(', ')}</span>
      {!of.isFounder && <Tag tone="warn">Rejected: the cluster is full</Tag>}
    </li>
  );
}

function startCommand(url: string): string {
  return [
    `conclave-node --name NAME --discovery ${url} --auto-join`,
    '--listen-peer-urls PEER_URL --initial-advertise-peer-urls PEER_URL',
    '--listen-client-urls CLIENT_URL --advertise-client-urls CLIENT_URL',
  ].join(' \\\n  ');
}

/** Shows how to start a member. */
function NextSteps({
  of: { isComplete, url, createdAt, expiresAt },
}: {
  readonly of: BootstrapCluster;
}): VNode {
  return (
    <Card title={isComplete ? 'Add another member' : 'Start each member'}>
      <div id="command">
        <Command>
          {isComplete ? 'conclavectl member add NAME --peer-urls PEER_URL' : startCommand(url)}
        </Command>
      </div>
      {isComplete && (
        <p>
          Gateways, and members that run with <code>--auto-join</code>, find the cluster with{' '}
          <code>--discovery {url}</code>.
        </p>
      )}
      <p class="muted">
        Created: {createdAt === null ? 'unknown' : timeText(Date.parse(createdAt))}. Expires:{' '}
        {expiresAt === null ? 'never' : timeText(Date.parse(expiresAt))}.
      </p>
    </Card>
  );
}

const root = document.getElementById('app');
if (root !== null) {
  ignoreDoubleClicks();
  root.replaceChildren();
  render(<Discovery />, root);
}
