/** Serves `--listen-metrics-urls` while the process is alive but is not a running member. */
import { logListening } from '@conclave/process';
import { Http1Server, PortListener, type Tls } from '@conclave/sockets';
import type { Telemetry } from '@conclave/telemetry';
import type { NodeConfig } from '../config/node-config.js';

const NOT_A_MEMBER = 'this process is not a member of a cluster';

/** Resolves to a function that closes the listeners. */
export async function serveWaitingProbes(
  { listenMetricsURLs, reusePort }: NodeConfig,
  telemetry: Telemetry,
  tls: Tls | null,
): Promise<() => void> {
  const http = new Http1Server({
    handler: (request, response) => {
      request.resume();
      const [status, body] = page(request.url ?? '', telemetry);
      const length = Buffer.byteLength(body);
      const type = 'text/plain; charset=utf-8';
      response.writeHead(status, { 'Content-Type': type, 'Content-Length': length });
      response.end(body);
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
