/**
 * The flags that a member reports to gateways. They are headers of the WebSocket upgrade response. A flag
 * changes only with a restart, which opens new links.
 */
import type { IncomingHttpHeaders } from 'node:http';

export interface MemberSettings {
  /** `--election-timeout`. */
  readonly electionMs: number;
  /** `--max-request-bytes`. */
  readonly maxRequestBytes: number;
}

const HEADERS = [
  ['electionMs', 'conclave-election-timeout'],
  ['maxRequestBytes', 'conclave-max-request-bytes'],
] as const;

export function settingsHeaders(settings: MemberSettings): string[] {
  return HEADERS.map(
    ([field, name]) => `${name}: ${Math.min(settings[field], Number.MAX_SAFE_INTEGER)}`,
  );
}

/** Omits a setting whose header is missing or is not a whole number. The caller must bound the values. */
export function readSettingsHeaders(headers: IncomingHttpHeaders): Partial<MemberSettings> {
  const valid = HEADERS.filter(([, name]) => /^\d{1,16}$/.test(String(headers[name])));
  return Object.fromEntries(valid.map(([field, name]) => [field, Number(headers[name])]));
}
