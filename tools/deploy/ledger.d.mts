export interface ClientSecrets {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

export class Ledger {
  readonly acknowledged: Map<string, string>;
  readonly failures: number;
  readonly lastFailure: string;
  readonly longestGap: number;
  constructor(endpoints: string[], secrets?: ClientSecrets | null, options?: { retries: boolean });
  connect(secrets: ClientSecrets | null): void;
  start(): void;
  mark(): void;
  stop(): Promise<void>;
  close(): void;
  more(count: number, seconds: number): Promise<void>;
  check(what: string): Promise<void>;
}
