/** Starts the OTLP export. The SDK is slow to load, so it is imported only if it is needed. */
import type { Tracer } from '@conclave/base';
import type { OtlpPorts, OtlpProcess, OtlpSettings } from './settings.js';

export interface Otlp {
  /** Null if tracing is disabled. */
  readonly tracer: Tracer | null;
  /** Exports what is queued, for at most `timeoutMs`. Never rejects. */
  close(timeoutMs: number): Promise<void>;
}

const NOTHING: Otlp = Object.freeze({ tracer: null, close: () => Promise.resolve() });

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
