/**
 * Counts export results, and logs once when exports start to fail and once when they recover.
 * Nothing waits for an export, and data that cannot be sent is lost.
 */
import type { Probe } from '@conclave/base';

/** The SDK's result of an export. */
export interface ExportResult {
  readonly code: number;
  readonly error?: Error;
}

export const EXPORT_SUCCESS = 0;

export class ExportMonitor {
  readonly #probe: Probe;
  readonly #signal: 'traces' | 'metrics';
  #isDown = false;

  constructor(probe: Probe, signal: 'traces' | 'metrics') {
    this.#probe = probe;
    this.#signal = signal;
    for (const result of ['success', 'failure']) this.#count(result, 0);
  }

  ended({ code, error }: ExportResult): void {
    const isDown = code !== EXPORT_SUCCESS;
    this.#count(isDown ? 'failure' : 'success', 1);
    if (isDown === this.#isDown) return;
    this.#isDown = isDown;
    const signal = this.#signal;
    if (!isDown) this.#probe.log('info', 'OTLP export recovered', { signal });
    else {
      const why = error?.message || String(error ?? 'unknown error');
      this.#probe.log('warn', 'OTLP export failed; dropping telemetry', {
        signal,
        error: why.slice(0, 300),
        advice:
          'check OTEL_EXPORTER_OTLP_ENDPOINT and the collector; client requests are not affected',
      });
    }
  }

  #count(result: string, by: number): void {
    this.#probe.count('conclave_otlp_exports_total', by, { signal: this.#signal, result });
  }
}

interface Exporter<Batch> {
  export(batch: Batch, done: (result: ExportResult) => void): void;
}

/** Patches `exporter` to report each result to `monitor`, and returns it. */
export function monitorExports<Batch, E extends Exporter<Batch>>(
  exporter: E,
  monitor: ExportMonitor,
): E {
  const send = exporter.export.bind(exporter);
  exporter.export = (batch, done) => {
    send(batch, (result) => {
      monitor.ended(result);
      done(result);
    });
  };
  return exporter;
}
