/** The interface of the optional protocols and pages on the client ports (ADR 28). */
import type { CallHandler, Probe, RequestMemory } from '@conclave/base';
import type { UpgradeHook } from '@conclave/sockets';
import type { EndpointLimits } from './endpoint-limits.js';
import type { HttpGuard } from './http/http-guard.js';
import type { HttpExtension } from './http/http-router.js';
import type { NodeView } from './node-view.js';

export interface EndpointContext {
  /** The gRPC handlers by service name, including their metrics and tracing. */
  readonly services: ReadonlyMap<string, CallHandler>;
  /** For the process's own calls, which are not attributed to a client. */
  readonly handler: CallHandler;
  readonly limits: Pick<EndpointLimits, 'derive'>;
  readonly requests: RequestMemory;
  readonly guard: HttpGuard;
  readonly view: NodeView;
  readonly probe: Probe;
}

export interface Endpoint {
  readonly handle: HttpExtension;
  /** Responds to a request that would be redirected to its normalized path, or returns false. */
  readonly rejectRedirect?: HttpExtension;
  /** A line for the response to `/`, which says where this endpoint is. */
  readonly hint?: string;
  readonly upgrade?: UpgradeHook;
  readonly callCount?: () => number;
  /** The connections that `upgrade` has taken. */
  readonly connectionCount?: () => number;
  /** Called when shutdown begins. Calls `done` once the connections that it has taken are closed. */
  readonly shutdown?: (graceMs: number, done: () => void) => void;
  /** Called if HTTP requests are still open at the end of the grace period. */
  readonly abort?: () => void;
}

export type EndpointFactory = (context: EndpointContext) => Endpoint;
