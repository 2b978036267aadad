/** Connects a `Joiner` to the network, the discovery methods and the data directory. */
import { randomBytes } from 'node:crypto';
import { ConclaveError } from '@conclave/base';
import { type JoinOutcome, Joiner, type JoinerPorts, type UnusableData } from '@conclave/member';
import type { PeerAddresses } from '@conclave/peer-links';
import { SYSTEM_CLOCK, logListening } from '@conclave/process';
import { Http1Server, PortListener, type Tls } from '@conclave/sockets';
import { type MemberDirectory, clusterId, memberId, moveMemberAside } from '@conclave/storage';
import type { Telemetry } from '@conclave/telemetry';
import { PLAIN_TEXT, sendBody } from '@conclave/client-endpoints';
import type { AutoJoinConfig, InitialMember } from '../config/bootstrap-config.js';
import type { NodeConfig } from '../config/node-config.js';
import { waitingHttp } from '../monitoring/recovery-page.js';
import { joinHttp, joinTransport } from '../peers/join-http.js';
import { PeerServer } from '../peers/peer-server.js';
import { joinCandidates } from './discover-members.js';
import { chooseRestorePoint } from './restore-from.js';

export interface JoinClusterPorts {
  readonly probe: Telemetry;
  readonly featureSupported: number;
  readonly clientTls: Tls | null;
  readonly peerTls: Tls | null;
  readonly addresses: PeerAddresses;
  readonly fatal: (message: string) => void;
}

export interface JoinedDirectory {
  /** Open and empty. */
  readonly home: MemberDirectory;
  readonly plan: Extract<JoinOutcome, { readonly type: 'start' }>;
  /** The members from the flags or from discovery. */
  readonly configured: readonly InitialMember[];
  /** Releases the ports. Until then, peers and probes receive responses. */
  close(): void;
}

/** The state of the data directory at start-up. */
export type JoinStart =
  | { readonly type: 'empty'; readonly home: MemberDirectory }
  | { readonly type: 'unusable'; readonly data: UnusableData; open(): Promise<MemberDirectory> };

/** Waits indefinitely until this member can start. Throws `removed` if it must stay out. */
export async function joinCluster(
  config: NodeConfig,
  autoJoin: AutoJoinConfig,
  start: JoinStart,
  ports: JoinClusterPorts,
): Promise<JoinedDirectory> {
  const { probe: telemetry, peerTls } = ports;
  const candidates = joinCandidates(config, telemetry);
  let configured: readonly InitialMember[] = [];
  let home = start.type === 'empty' ? start.home : null;
  const joiner = new Joiner(
    {
      ...autoJoin,
      name: config.name,
      peerURLs: config.advertisePeerURLs,
      feature: ports.featureSupported,
      mayBootstrap: config.initialClusterState === 'new',
      restores: config.restore !== null,
      unusable: start.type === 'empty' ? null : start.data,
    },
    {
      ...hostPorts(config, ports),
      store: {
        read: () => (home as MemberDirectory).joinFile.read(),
        write: (bytes) => (home as MemberDirectory).joinFile.write(bytes),
      },
      resolve: (done) => {
        const resolved = candidates.resolve().then((result) => {
          configured = result.members;
          return result;
        });
        settle(resolved, done);
      },
      moveAside: (done) => {
        settle(moveAside(config, start, telemetry), (result) => {
          if (result instanceof Error) return ports.fatal(`cannot rejoin: ${result.message}`);
          home = result;
          done();
        });
      },
    },
  );
  const waiting = waitingHttp(config.name, () => home === null);
  const handler = joinHttp(config, ports.addresses, joiner.handle.bind(joiner), waiting);
  const peers = new PeerServer({ config, telemetry, peerTls }, { handler }, () => configured);
  for (const url of config.listenPeerURLs) {
    await peers.listen(url);
    logListening(telemetry, 'peer', url);
  }
  const closeProbes = await serveWaitingProbes(config, telemetry, ports.clientTls);
  const plan = await new Promise<JoinOutcome>((resolve) => joiner.start(resolve));
  candidates.close();
  if (plan.type === 'failed') throw new Error(plan.message);
  if (plan.type === 'removed') throw new ConclaveError('removed', 'this member was removed');
  const close = (): void => {
    closeProbes();
    peers.stopListening();
    peers.close();
  };
  return { home: home as MemberDirectory, plan, configured, close };
}

function hostPorts(
  config: NodeConfig,
  { probe, peerTls, addresses }: JoinClusterPorts,
): Omit<JoinerPorts, 'store' | 'resolve' | 'moveAside'> {
  return {
    clock: SYSTEM_CLOCK,
    probe,
    later: (task, ms) => void setTimeout(task, ms),
    transport: joinTransport(peerTls, addresses),
    newIncarnation: () => randomBytes(8).readBigUInt64BE() | 1n,
    deriveMemberId: (urls) => memberId(urls, config.initialClusterToken),
    deriveClusterId: clusterId,
    chooseRestorePoint: (done) => settle(chooseRestorePoint(config, probe), done),
  };
}

async function moveAside(
  { dataDir }: NodeConfig,
  start: JoinStart,
  telemetry: Telemetry,
): Promise<MemberDirectory> {
  if (start.type === 'empty') return start.home;
  const time = new Date().toISOString().replace(/[-:.]/g, '');
  const path = await moveMemberAside(dataDir, `${start.data.cause}-${time}`);
  telemetry.log('warn', 'moved the unusable data aside', {
    path,
    advice: 'the member never deletes this directory; delete it when you no longer need it',
  });
  return start.open();
}

/** Calls `done` outside the promise, so that an exception in it stops the process. */
function settle<T>(work: Promise<T>, done: (result: T | Error) => void): void {
  work.then(
    (value) => process.nextTick(done, value),
    (error: unknown) => process.nextTick(done, new Error((error as Error).message)),
  );
}

const NOT_A_MEMBER = 'this process is not a member of a cluster';

/**
 * Serves `--listen-metrics-urls` while the process is alive but is not a running member.
 *
 * Resolves to a function that closes the listeners.
 */
export async function serveWaitingProbes(
  { listenMetricsURLs, reusePort }: NodeConfig,
  telemetry: Telemetry,
  tls: Tls | null,
): Promise<() => void> {
  const http = new Http1Server({
    handler: (request, response) => {
      request.resume();
      const [status, body] = page(request.url ?? '', telemetry);
      sendBody(response, status, PLAIN_TEXT, body);
    },
  });
  const listener = new PortListener({
    protocols: { http1: (socket) => http.accept(socket), http2: null },
    reusePort,
    tls,
    probe: telemetry,
  });
  for (const url of listenMetricsURLs) {
    await listener.listen(url);
    logListening(telemetry, 'metrics', url);
  }
  return () => {
    listener.close();
    http.shutdown(0, () => undefined);
  };
}

function page(target: string, telemetry: Telemetry): [status: number, body: string] {
  const [path = '', query] = target.split('?', 2);
  if (/^\/livez(\/|$)/.test(path)) return [200, 'ok\n'];
  if (/^\/readyz(\/|$)/.test(path)) return [503, `${NOT_A_MEMBER}\n`];
  if (path === '/metrics') return [200, telemetry.exposition([])];
  if (path !== '/health') return [404, '404 page not found\n'];
  // Liveness probes that predate /livez use a serializable health check.
  if (new URLSearchParams(query).get('serializable') === 'true') {
    return [200, JSON.stringify({ health: 'true', reason: '' })];
  }
  return [503, `${JSON.stringify({ health: 'false', reason: NOT_A_MEMBER })}\n`];
}
