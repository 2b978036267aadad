/**
 * Warnings about options that a method does not support. JavaScript has no compiler to catch
 * `delete(key, { prefix: true })`, and ignoring the option would silently do something else. An error
 * would break programs that share one options object between methods, so each name is logged once.
 */

/** The names of `RequestOptions`. */
export const REQUEST_OPTIONS = ['signal', 'timeoutMs', 'endpoint', 'metadata'] as const;

/** Bounds memory and log volume if option names come from data. */
const MAX_WARNINGS = 100;
const logged = new Set<string>();

export function warnOnce(message: string): void {
  if (logged.has(message) || logged.size >= MAX_WARNINGS) return;
  logged.add(message);
  console.warn(`@conclave/client: ${message}`);
}

export function warnAboutUnknownOptions(
  method: string,
  options: object,
  supported: readonly string[],
): void {
  if (typeof options !== 'object') {
    return warnOnce(`${method} ignores its options: expected an object, got ${typeof options}`);
  }
  for (const name in options) {
    if (supported.includes(name) || options[name as keyof object] === undefined) continue;
    warnOnce(`${method} ignores the option "${name}"; it supports ${supported.join(', ')}`);
  }
}
