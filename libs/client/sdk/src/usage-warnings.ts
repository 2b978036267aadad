/**
 * Warnings about calls that probably do not do what the program intends. JavaScript has no compiler to
 * catch `delete(key, { prefix: true })`, and ignoring the option would silently do something else. An
 * error would break programs that share one options object between methods, so each case is logged once.
 */
import type { Logger } from './calls/connection-state.js';

/** The names of `RequestOptions`. */
export const REQUEST_OPTIONS = ['signal', 'timeoutMs', 'endpoint', 'metadata'] as const;

/** These bound memory and log volume, because option names and keys can come from data. */
const MESSAGES_MAX = 100;
const KEYS_PER_MESSAGE_MAX = 10;
/** The keys for which each message was logged. A program may create many clients with one logger. */
const logged = new WeakMap<Logger, Map<string, Set<string | undefined>>>();

export function warnOnce(logger: Logger, message: string, key?: string): void {
  const messages = logged.get(logger) ?? new Map<string, Set<string | undefined>>();
  const keys = messages.get(message) ?? new Set();
  const isFull =
    keys.size === 0 ? messages.size >= MESSAGES_MAX : keys.size >= KEYS_PER_MESSAGE_MAX;
  if (isFull || keys.has(key)) return;
  logged.set(logger, messages.set(message, keys.add(key)));
  const subject = key === undefined ? '' : `key ${JSON.stringify(key)}: `;
  logger.warn(`@conclave/client: ${subject}${message}`);
}

export function warnAboutUnknownOptions(
  logger: Logger,
  method: string,
  options: object,
  supported: readonly string[],
): void {
  if (typeof options !== 'object') {
    const type = typeof options;
    return warnOnce(logger, `${method} ignores its options: expected an object, got ${type}`);
  }
  for (const name in options) {
    if (supported.includes(name) || options[name as keyof object] === undefined) continue;
    warnOnce(logger, `${method} ignores the option "${name}"; it supports ${supported.join(', ')}`);
  }
}
