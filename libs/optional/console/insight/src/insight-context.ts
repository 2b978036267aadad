import type { ApiContext } from '@conclave/api';
import { Outlines } from './methods/outlines.js';
import { SlowCalls } from './methods/slow-calls.js';
import type { InsightPorts } from './ports.js';

/** What the Insight methods share, in addition to the API's context. */
export interface InsightContext extends InsightPorts {
  readonly outlines: Outlines;
  readonly slow: SlowCalls;
}

export function insightContext(
  { replica, access, ledger, ports: { scheduler } }: ApiContext,
  ports: InsightPorts,
): InsightContext {
  const outlines = new Outlines(replica, scheduler);
  ledger.caches.add(outlines);
  return {
    ...ports,
    outlines,
    slow: new SlowCalls(replica, access),
  };
}
