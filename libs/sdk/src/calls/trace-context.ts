/**
 * Propagates the application's OpenTelemetry trace context. The OpenTelemetry API registers itself
 * under a global symbol, so the client needs no dependency on it.
 */
interface OpenTelemetryGlobal {
  readonly context?: { active(): unknown };
  readonly propagation?: {
    inject(context: unknown, carrier: Record<string, string>, setter: typeof SETTER): void;
  };
}

const API = Symbol.for('opentelemetry.js.api.1');
const SETTER = Object.freeze({
  set(carrier: Record<string, string>, name: string, value: string): void {
    carrier[name.toLowerCase()] = value;
  },
});

/** Returns `traceparent` and related headers, or null if no trace is active. */
export function traceContext(): Readonly<Record<string, string>> | null {
  const api = (globalThis as { [API]?: OpenTelemetryGlobal })[API];
  if (api?.context === undefined || api.propagation === undefined) return null;
  const carrier: Record<string, string> = {};
  api.propagation.inject(api.context.active(), carrier, SETTER);
  return Object.keys(carrier).length === 0 ? null : carrier;
}
