/** The client side of a member: the gRPC, HTTP and WebSocket endpoints, and the debug pages. */
import { CONSOLE_FOLDER, ClientEndpoints } from '@conclave/client-endpoints';
import { PortListener, type Tls } from '@conclave/sockets';
import { PROCESS_FILES, pprofPage } from '@conclave/telemetry';
import type { MemberParts } from './assemble-member.js';
import type { NodeConfig } from './config/node-config.js';
import { type NodeContext, requestTimeoutMs } from './node-context.js';
import { topPage } from './monitoring/top.js';

export function createClientEndpoints(
  { config, telemetry, tracer, clientTls }: NodeContext,
  { member, view, traffic, top, exposition }: MemberParts,
): ClientEndpoints {
  const pages = [topPage(config.debugTop ? top : null), ...(config.pprof ? [pprofPage()] : [])];
  return new ClientEndpoints(
    {
      limits: config.limits,
      cors: config.cors,
      hostWhitelist: config.hostWhitelist,
      extensiveMetrics: config.extensiveMetrics,
      jsonGateway: config.jsonGateway,
      v2: config.v2,
      warningRequestMs: config.warningRequestMs,
      reusePort: config.reusePort,
      requestTimeoutMs: requestTimeoutMs(config),
      consoleFolder: config.console ? CONSOLE_FOLDER : null,
      certificateIsUser: config.clientTls?.clientCertAuth ?? false,
    },
    {
      handler: traffic.counted(member.api),
      view,
      probe: telemetry,
      tracer,
      files: PROCESS_FILES,
      tls: clientTls,
      exposition,
      extension: (...request) => pages.some((page) => page(...request)),
    },
  );
}

/**
 * Throws if a client port is in use. These ports are bound only after the member has joined the
 * cluster, which is too late to report the error.
 */
export async function checkPortsFree(config: NodeConfig, tls: Tls | null): Promise<void> {
  const { listenClientURLs, listenClientHttpURLs, reusePort } = config;
  for (const url of [...listenClientURLs, ...listenClientHttpURLs]) {
    if (url.startsWith('unix')) continue;
    const listener = new PortListener({ protocols: { http1: null, http2: null }, reusePort, tls });
    await listener.listen(url);
    listener.close();
  }
}
