/** The listeners of a process that is alive, but is not a running member. */
import { PLAIN_TEXT, sendBody } from '@conclave/client-endpoints';
import type { Startup } from '@conclave/member';
import { logListening } from '@conclave/process';
import { type Http1Handler, Http1Server, PortListener, type Tls } from '@conclave/sockets';
import type { Telemetry } from '@conclave/telemetry';
import type { NodeConfig } from '../config/node-config.js';
import { recoveryPage } from '../monitoring/recovery-page.js';
import type { StartContext } from '../start-context.js';
import { joinHttp } from '../peers/join-http.js';
import { PeerServer } from '../peers/peer-server.js';

/** Serves the plan, `/join` and the health probes. Resolves to a function that stops that. */
export async function serveWhileWaiting(
  context: StartContext,
  startup: Startup,
): Promise<() => void> {
  const { config, telemetry } = context;
  const recovery = recoveryPage(() => startup.status);
  const routes: Http1Handler = (request, response) => {
    if (recovery(request, response)) return;
    request.resume();
    sendBody(response, 503, PLAIN_TEXT, 'this member is waiting to join a cluster\n');
  };
  const handler = joinHttp(config, context.addresses, startup.handle.bind(startup), routes);
  const peers = new PeerServer(context, { handler }, () => {
    const { status, configured } = startup;
    return [...configured, ...(status.type === 'member' ? status.members : [])];
  });
  for (const url of config.listenPeerURLs) {
    await peers.listen(url);
    logListening(telemetry, 'peer', url);
  }
  const closeProbes = await serveWaitingProbes(config, telemetry, context.clientTls);
  return () => {
    closeProbes();
    peers.stopListening();
    peers.close();
  };
}

const NOT_A_MEMBER = 'this process is not a member of a cluster';

/** Serves `--listen-metrics-urls`. Resolves to a function that closes the listeners. */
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
