/** Assembles the discovery service: the registry, its HTTP API and the expiry of tokens. */
import { join } from 'node:path';
import type { Probe, Tracer } from '@conclave/base';
import type { InputScheduler } from '@conclave/overload';
import {
  ClusterStore,
  DEFAULT_HTTP_OPTIONS,
  DiscoveryHttp,
  LocalStore,
  type RegistryStore,
  StoreError,
  type StoreLimits,
  abbreviateToken,
} from '@conclave/discovery';
import {
  CONCLAVE_VERSION,
  SYSTEM_CLOCK,
  logListening,
  notifyStatus,
  statusProbe,
  parseCredentials,
  readDialSecrets,
} from '@conclave/process';
import { Client } from '@conclave/sdk';
import { Http1Server, PortListener, Tls, createInputScheduler } from '@conclave/sockets';
import { RocksEngine, makeDataDirectory, preserveUnrecordedWrites } from '@conclave/storage';
import { rejectMissingVolume } from '@conclave/storage/files';
import { PROCESS_FILES, type Telemetry } from '@conclave/telemetry';
import type { DiscoveryConfig } from './config.js';

const SWEEP_MS = 60_000;
const RETRY_MS = 1000;
const REGISTRY_DIRECTORY = 'registry';

export class DiscoveryService {
  readonly #config: DiscoveryConfig;
  readonly #telemetry: Telemetry;
  readonly #store: RegistryStore;
  readonly #http: DiscoveryHttp;
  readonly #server: Http1Server;
  readonly #metricsServer: Http1Server;
  readonly #listener: PortListener;
  readonly #metricsListener: PortListener;
  #sweep: NodeJS.Timeout | null = null;
  #retry: NodeJS.Timeout | null = null;
  #readiness: NodeJS.Timeout | null = null;
  /** Whether the warning about an unavailable registry has been logged. */
  #hasWarned = false;
  #isStopping = false;

  private constructor(
    config: DiscoveryConfig,
    telemetry: Telemetry,
    store: RegistryStore,
    tracer: Tracer | null,
  ) {
    this.#config = config;
    this.#telemetry = telemetry;
    this.#store = store;
    const options = { ...DEFAULT_HTTP_OPTIONS, ...config, clusterSizeMax: config.membersMax };
    const exposition = (): string => this.#exposition();
    const ports = { store, clock: SYSTEM_CLOCK, probe: telemetry, exposition, tracer };
    this.#http = new DiscoveryHttp({ ...options, version: CONCLAVE_VERSION }, ports);
    const input = createInputScheduler(telemetry);
    this.#server = new Http1Server({ handler: (req, res) => this.#http.handle(req, res), input });
    this.#metricsServer = new Http1Server({
      handler: (req, res) => this.#http.handleMetrics(req, res),
    });
    const tls = config.clientTls ? new Tls(config.clientTls, { probe: telemetry }) : null;
    this.#listener = listenerFor(this.#server, telemetry, tls, input);
    this.#metricsListener = listenerFor(this.#metricsServer, telemetry, tls);
  }

  /** Resolves when the listeners are bound. */
  static async start(
    config: DiscoveryConfig,
    telemetry: Telemetry,
    fatal: (message: string) => void,
    tracer: Tracer | null = null,
  ): Promise<DiscoveryService> {
    const limits: StoreLimits = {
      tokensMax: config.tokensMax,
      membersPerTokenMax: config.membersMax,
      bytesMax: config.registryBytesMax,
      tokenTtlMs: config.tokenTtlMs,
    };
    const store =
      config.backend.length > 0
        ? openBackend(config, limits, telemetry)
        : await openLocal(config, limits, telemetry, fatal);
    const service = new DiscoveryService(config, telemetry, store, tracer);
    if (store instanceof LocalStore) service.#startSweep(store);
    await service.#createTokens();
    await service.#listen();
    return service;
  }

  async #listen(): Promise<void> {
    for (const url of this.#config.listenClientUrls) {
      const bound = await this.#listener.listen(url);
      logListening(this.#telemetry, 'http', bound.url);
    }
    for (const url of this.#config.listenMetricsUrls) {
      const bound = await this.#metricsListener.listen(url);
      logListening(this.#telemetry, 'metrics', bound.url);
    }
    void this.#logWhenReady();
  }

  /** Logs readiness once the registry is available. Until then, requests and `/health` fail. */
  async #logWhenReady(): Promise<void> {
    const { backend, dataDir } = this.#config;
    if (!(await this.#store.isHealthy().catch(() => false))) {
      if (this.#isStopping) return;
      if (!this.#hasWarned) {
        const advice = 'check --backend; clusters cannot bootstrap until the backend is available';
        statusProbe(this.#telemetry).log('warn', 'registry is unavailable', {
          registry: backend.join(','),
          advice,
        });
      }
      this.#hasWarned = true;
      this.#readiness = setTimeout(() => void this.#logWhenReady(), RETRY_MS);
      return;
    }
    notifyStatus('serving');
    this.#telemetry.log('info', 'ready to serve client requests', {
      registry: backend.length > 0 ? backend.join(',') : dataDir,
      tokens: this.#store.tokenCount,
    });
  }

  /**
   * Creates `--initial-tokens`. A token may already exist, after a restart or if another service
   * shares the backend. Retries while the backend is unavailable.
   */
  async #createTokens(): Promise<void> {
    for (const [token, size] of this.#config.initialTokens) {
      try {
        const changed = await this.#store.createToken(token, size, { isInitial: true });
        const fields = { token: abbreviateToken(token), size };
        if (changed.ok) this.#telemetry.log('info', 'created initial token', fields);
        else if (changed.code !== 'token-exists') {
          throw new Error(`--initial-tokens: cannot create ${fields.token}: ${changed.code}`);
        }
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.#telemetry.log('warn', 'failed to create initial tokens; retrying', {
          error: error.message,
        });
        this.#retry = setTimeout(() => void this.#createTokens(), RETRY_MS);
        return;
      }
    }
  }

  #startSweep(store: LocalStore): void {
    this.#sweep = setInterval(() => {
      store.sweep().then(
        (count) => {
          if (count === 0) return;
          this.#telemetry.count('conclave_discovery_tokens_expired_total', count);
          this.#telemetry.log('info', 'removed expired tokens', { count });
        },
        // The store has already reported this as a fatal error.
        () => undefined,
      );
    }, SWEEP_MS);
    this.#sweep.unref();
  }

  /** Call this before reading the metrics. */
  refreshGauges(): void {
    this.#telemetry.gauge('conclave_discovery_waiting', this.#http.waitingCount);
    this.#telemetry.gauge('conclave_discovery_tokens', this.#store.tokenCount);
  }

  #exposition(): string {
    this.refreshGauges();
    return this.#telemetry.exposition();
  }

  /**
   * Stops listening, ends long polls with an empty response, drains requests and closes the
   * registry.
   */
  async stop(): Promise<void> {
    if (this.#sweep !== null) clearInterval(this.#sweep);
    if (this.#retry !== null) clearTimeout(this.#retry);
    this.#isStopping = true;
    if (this.#readiness !== null) clearTimeout(this.#readiness);
    this.#listener.close();
    this.#metricsListener.close();
    this.#http.close();
    const { shutdownGraceMs } = this.#config;
    await Promise.all(
      [this.#server, this.#metricsServer].map((server) => {
        return new Promise<void>((resolve) => server.shutdown(shutdownGraceMs, resolve));
      }),
    );
    await this.#store.close();
  }
}

async function openLocal(
  config: DiscoveryConfig,
  limits: StoreLimits,
  probe: Probe,
  fatal: (message: string) => void,
): Promise<LocalStore> {
  rejectMissingVolume(config.dataDir, 'data');
  makeDataDirectory(config.dataDir);
  const directory = join(config.dataDir, REGISTRY_DIRECTORY);
  const saved = preserveUnrecordedWrites(directory);
  if (saved !== null) {
    probe.log('warn', 'copied the registry, because its manifest lacks the last writes', {
      path: saved,
      advice:
        'this is normal after a crash; otherwise, check the tokens before you delete the copy',
    });
  }
  const engine = await RocksEngine.open(directory, (what) =>
    probe.log('warn', 'repaired the RocksDB manifest', { what }),
  );
  return LocalStore.open(limits, { engine, clock: SYSTEM_CLOCK, failed: fatal });
}

function listenerFor(
  server: Http1Server,
  probe: Telemetry,
  tls: Tls | null,
  input?: InputScheduler,
): PortListener {
  return new PortListener({
    protocols: { http1: (socket) => server.accept(socket), http2: null },
    files: PROCESS_FILES,
    tls,
    probe,
    ...(input && { input }),
  });
}

// Stores the registry in a Conclave or etcd cluster (`--backend`).

/** Throws if a TLS file cannot be used. The cluster does not have to be available yet. */
export function openBackend(
  config: DiscoveryConfig,
  limits: StoreLimits,
  probe: Probe,
): ClusterStore {
  const user = parseCredentials(config.backendUser);
  const tls = readDialSecrets(config.backendFiles, 'backend-');
  const client = new Client({ endpoints: config.backend, tls, user, maxAttemptsPerEndpoint: 1 });
  return new ClusterStore(config.backendPrefix, limits, { client, clock: SYSTEM_CLOCK, probe });
}
