/** Starts what the settings ask for. Loads the SDK, which takes its time, only then. */
import type { Tracer } from '@conclave/base';
import type { OtlpPorts, OtlpProcess } from './ports.js';
import type { OtlpSettings } from './settings.js';

export interface Otlp {
  /** Null: traces are off. */
  readonly tracer: Tracer | null;
  /** Sends what waits, for `timeoutMs` at most; resolves in any case. */
  close(timeoutMs: number): Promise<void>;
}

const NOTHING: Otlp = Object.freeze({ tracer: null, close: () => Promise.resolve() });

/** `settings` null: nothing is loaded and nothing is sent. */
export async function startOtlp(
  settings: OtlpSettings | null,
  self: OtlpProcess,
  ports: OtlpPorts,
): Promise<Otlp> {
  if (settings === null) return NOTHING;
  for (const warning of settings.warnings) ports.probe.log('warn', warning);
  if (settings.traces === null && settings.metrics === null) return NOTHING;
  const { openSdk } = await import('./sdk.js');
  const sdk = openSdk(settings, self, ports);
  ports.probe.log('info', 'exporting telemetry over OTLP', {
    service: sdk.serviceName,
    traces: settings.traces !== null,
    metrics: settings.metrics !== null,
    'root-sample-ratio': settings.traces?.sampling.ratio ?? 0,
  });
  return {
    tracer: sdk.tracer,
    close: (timeoutMs) => {
      return new Promise((resolve) => {
        const timer = setTimeout(resolve, timeoutMs);
        void sdk.shutdown().then(() => {
          clearTimeout(timer);
          resolve();
        });
      });
    },
  };
}
