// Types of the parts of load.cjs that TypeScript modules use.
import type { Workload } from './workload.cjs';

export interface LoadResult {
  readonly failed: number;
  readonly perSecond: number;
  readonly errors: object;
  readonly latencyMs: { readonly p99: number };
}

export interface LoadLength {
  readonly total?: number;
  readonly seconds?: number;
  readonly rate?: number;
}

export class Load {
  constructor(
    endpoints: readonly { host: string; port: number }[],
    options: { clients: number; conns: number; timeoutMs: number; token: string },
  );
  connect(): Promise<void>;
  run(workload: Workload, length: LoadLength): Promise<LoadResult>;
  close(): void;
}
