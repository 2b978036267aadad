/** Sets up logging, metrics and tracing for a server, and runs it. */
import type { MetricSpec, Tracer } from '@conclave/base';
import { trustHostStore } from '@conclave/sockets';
import { SilentTelemetry, Telemetry, isolateStandardStreams } from '@conclave/telemetry';
import type { LogConfig } from './config/log-flags.js';
import { ignoreHangUpIfDetached } from './hang-up.js';
import { type ProcessLifecycle, type Program, runProgram } from './lifecycle.js';
import { NO_TRACING_FLAGS, type StartExport, type TracingFlags } from './telemetry-export.js';
import { CONCLAVE_COMMIT, CONCLAVE_VERSION } from './version.js';

export interface Service<Config> extends Omit<
  Program<Config>,
  'start' | 'telemetry' | 'logFormat'
> {
  /** The default OpenTelemetry service name. */
  readonly program: string;
  /** The name of this instance. */
  nameOf(config: Config): string;
  readonly catalogue: readonly MetricSpec[];
  /** Disables metrics and traces, for the build that measures their cost. */
  readonly isSilent?: boolean;
  readonly startExport: StartExport;
  tracingOf?(config: Config): TracingFlags;
  /** Updates gauges before they are exported. */
  refresh?(): void;
  /** Resolves when the service is serving. */
  start(config: Config, lifecycle: ProcessLifecycle, tracer: Tracer | null): Promise<void>;
}

/** How long shutdown waits for the collector to accept the last traces and metrics. */
const EXPORT_FLUSH_MS = 500;

export function runService<Config extends LogConfig>(service: Service<Config>): void {
  isolateStandardStreams();
  ignoreHangUpIfDetached('server');
  trustHostStore();
  const Kind = service.isSilent ? SilentTelemetry : Telemetry;
  runProgram<Config>({
    load: service.load,
    show: service.show,
    stopMsMax: service.stopMsMax,
    logFormat: (config) => config.logFormat,
    telemetry: ({ logLevel, logFormat, logOutputs, logRotation }) =>
      new Kind({
        log: { level: logLevel, format: logFormat, outputs: logOutputs, rotation: logRotation },
        catalogue: service.catalogue,
      }),
    async start(config, lifecycle) {
      const { telemetry } = lifecycle;
      telemetry.info('conclave_build_info', { version: CONCLAVE_VERSION, commit: CONCLAVE_COMMIT });
      if (service.isSilent) return service.start(config, lifecycle, null);
      const flags = service.tracingOf?.(config) ?? NO_TRACING_FLAGS;
      const self = {
        program: service.program,
        name: service.nameOf(config),
        version: CONCLAVE_VERSION,
      };
      const exported = await service.startExport(flags, self, {
        probe: telemetry,
        readings: () => {
          service.refresh?.();
          return telemetry.readings();
        },
      });
      lifecycle.onShutdown(() => exported.close(EXPORT_FLUSH_MS));
      await service.start(config, lifecycle, exported.tracer);
    },
  });
}
