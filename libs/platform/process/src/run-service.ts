/** What node, gateway and discovery do alike once their flags are read: log, metrics, traces. */
import type { MetricSpec, Tracer } from '@conclave/base';
import { NO_TRACING_FLAGS, type TracingFlags, otlpSettings, startOtlp } from '@conclave/otlp';
import { SilentTelemetry, Telemetry } from '@conclave/telemetry';
import type { LogConfig } from './config/log-flags.js';
import { type Life, type Program, runProgram } from './lifecycle.js';
import { CONCLAVE_VERSION } from './version.js';

/** A program that serves; `Config` is what its flags say. */
export interface Service<Config> extends Omit<
  Program<Config>,
  'start' | 'telemetry' | 'logFormat'
> {
  /** As telemetry calls all of its kind. */
  readonly program: string;
  /** And this one among them. */
  nameOf(config: Config): string;
  readonly catalogue: readonly MetricSpec[];
  /** No metrics and no traces: of a build that shows what they cost. */
  readonly isSilent?: boolean;
  tracingOf?(config: Config): TracingFlags;
  /** Brings gauges up to date before they are sent. */
  refresh?(): void;
  /** Resolves once it serves. Throws why it cannot start. */
  start(config: Config, life: Life, tracer: Tracer | null): Promise<void>;
}

/** A collector has this long to take the last traces and metrics. */
const OTLP_FLUSH_MS = 500;

export function runService<Config extends LogConfig>(service: Service<Config>): void {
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
    async start(config, life) {
      const { telemetry } = life;
      if (service.isSilent) return service.start(config, life, null);
      const flags = service.tracingOf?.(config) ?? NO_TRACING_FLAGS;
      const self = { name: service.nameOf(config), version: CONCLAVE_VERSION };
      const otlp = await startOtlp(otlpSettings(process.env, flags, service.program), self, {
        probe: telemetry,
        readings: () => {
          service.refresh?.();
          return telemetry.readings();
        },
      });
      life.atStop(() => otlp.close(OTLP_FLUSH_MS));
      await service.start(config, life, otlp.tracer);
    },
  });
}
