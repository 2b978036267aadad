/** Process and disk information for Insight.Report and Insight.Top. */
import { statfs } from 'node:fs';
import type { ProcessView } from '@conclave/api';
import { CONCLAVE_VERSION } from '@conclave/process';

export interface ProcessViewPorts extends Pick<
  ProcessView,
  'metrics' | 'vars' | 'load' | 'gateways' | 'top' | 'wantsCertificate'
> {
  readonly dataDirectory: string;
}

export function processView({ dataDirectory, ...ports }: ProcessViewPorts): ProcessView {
  return {
    ...ports,
    version: CONCLAVE_VERSION,
    startedMs: Math.round(Date.now() - process.uptime() * 1_000),
    wallMs: () => Date.now(),
    disk: (done) => {
      statfs(dataDirectory, (error, found) => {
        if (error !== null) return done(null);
        const { bsize, bavail, blocks } = found;
        done({ free: bavail * bsize, total: blocks * bsize });
      });
    },
  };
}
