/** Starts the OTLP export. The SDK is slow to load, so it is imported only if it is needed. */
import type { StartExport, TelemetryExport } from '@conclave/process';
import { type OtlpPorts, type OtlpProcess, type OtlpSettings, otlpSettings } from './settings.js';

const NOTHING: TelemetryExport = Object.freeze({ tracer: null, close: () => Promise.resolve() });

/** Exports as the flags and the environment variables of this process specify. */
export const exportOverOtlp: StartExport = (flags, self, ports) =>
  startOtlp(otlpSettings(process.env, flags, self.program), self, ports);

export async function startOtlp(
  settings: OtlpSettings | null,
  self: OtlpProcess,
  ports: OtlpPorts,
): Promise<TelemetryExport> {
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
