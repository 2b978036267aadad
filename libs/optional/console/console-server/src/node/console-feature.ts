import { statfs } from 'node:fs';
import { debugVars } from '@conclave/client-endpoints';
import {
  type InsightHostPorts,
  PrefixSurvey,
  type ProcessView,
  attachInsight,
} from '@conclave/insight';
import type { AssembledNode, NodeAttachment, NodeConfig } from '@conclave/node';
import { CONCLAVE_VERSION, SYSTEM_CLOCK as clock } from '@conclave/process';
import { RollingFiles } from '@conclave/storage';
import { consoleEndpoint } from '../endpoint.js';
import { countGateways } from './gateway-count.js';
import { DEPTH_DEFAULT, TopReporter, topPage } from './top.js';
import { TrafficCounter } from './traffic.js';

export function newTrafficCounter({ debugTop }: NodeConfig): TrafficCounter {
  return new TrafficCounter(clock, DEPTH_DEFAULT, debugTop);
}

/** Attaches the Insight service, `/debug/top` and the console's files. */
export function attachConsole(
  node: AssembledNode,
  traffic: TrafficCounter,
  { backupFiles, archiveBrowser }: Omit<InsightHostPorts, 'process'>,
): NodeAttachment {
  const { config, member, opened } = node;
  const { index } = opened.machine.store;
  const top = new TopReporter({
    store: { survey: (depth, done) => new PrefixSurvey(index, depth, done).start() },
    watches: member.watches,
    clock,
    traffic,
  });
  const metadataFile = new RollingFiles(opened.home.locked.member, 'trail');
  const ports = { process: processView(node, top), backupFiles, archiveBrowser };
  const events = attachInsight(member, ports, metadataFile);
  const handle = topPage(config.debugTop ? top : null);
  let gatewaySeenMs = 0;
  return {
    endpoints: [...(config.console ? [consoleEndpoint] : []), () => ({ handle })],
    collectMetrics() {
      const gateways = node.network.gateways();
      if (gateways.length > 0) gatewaySeenMs = Date.now();
      node.telemetry.gauge('conclave_server_gateways', countGateways(gateways));
      const forked = gateways.filter(({ ignoresMember }) => ignoresMember);
      node.telemetry.gauge('conclave_server_gateways_forked', countGateways(forked));
      node.telemetry.gauge(
        'conclave_server_gateways_last_seen_timestamp_seconds',
        Math.floor(gatewaySeenMs / 1_000),
      );
    },
    stopped: () => new Promise((done) => (events ? events.stop(done) : done())),
  };
}

function processView(node: AssembledNode, top: TopReporter): ProcessView {
  return {
    version: CONCLAVE_VERSION,
    startedMs: Math.round(Date.now() - process.uptime() * 1_000),
    wantsCertificate: node.config.clientTls?.clientCertAuth ?? false,
    wallMs: () => Date.now(),
    metrics: node.exposition,
    vars: () => debugVars(node.view),
    load: (sinceMs) => node.telemetry.load.history(sinceMs),
    gateways: () => node.network.gateways(),
    top: (depth, limit, done) => top.get(depth, limit, done),
    disk: (done) => {
      statfs(node.opened.home.path, (error, found) => {
        if (error !== null) return done(null);
        const { bsize, bavail, blocks } = found;
        done({ free: bavail * bsize, total: blocks * bsize });
      });
    },
  };
}
