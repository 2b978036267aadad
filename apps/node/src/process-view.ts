/** What this process knows of itself and its machine, for Insight.Report and Insight.Top. */
import { statfs } from 'node:fs';
import type { ProcessView } from '@conclave/api';
import type { Clock } from '@conclave/base';
import { CONCLAVE_VERSION } from '@conclave/process';
import type { Top } from './top.js';

export interface ProcessViewPorts extends Pick<
  ProcessView,
  'metrics' | 'vars' | 'load' | 'wantsCertificate'
> {
  readonly dataDirectory: string;
  readonly clock: Clock;
  /** Made after the member that asks it. */
  top(): Top;
}

export function processView(ports: ProcessViewPorts): ProcessView {
  const { clock, dataDirectory, wantsCertificate } = ports;
  return {
    metrics: (wanted) => ports.metrics(wanted),
    vars: () => ports.vars(),
    load: (sinceMs) => ports.load(sinceMs),
    version: CONCLAVE_VERSION,
    startedMs: Math.round(clock.wallMs() - process.uptime() * 1_000),
    wallMs: () => clock.wallMs(),
    wantsCertificate,
    disk: (done) => {
      statfs(dataDirectory, (error, found) => {
        if (error !== null) return done(null);
        const { bsize, bavail, blocks } = found;
        done({ free: bavail * bsize, total: blocks * bsize });
      });
    },
    top: (depth, limit, done) => ports.top().get(depth, limit, done),
  };
}
