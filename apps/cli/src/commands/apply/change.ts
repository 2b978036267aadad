/** One request of a plan. */
import { type ByteString, escapeBytes, fromByteString } from '@conclave/base';
import type { MethodDescriptor } from '@conclave/wire';
import type { Login } from '../../shared/connection/connection-settings.js';

export interface Change {
  /** One line of the diff. It starts with `+`, `~` or `-`. */
  readonly text: string;
  readonly method: MethodDescriptor<never, unknown>;
  readonly request: object;
  /** If set, the following requests need this login, or with null the client certificate. */
  readonly nextLogin?: Login | null;
}

export function change<Q, R>(
  text: string,
  method: MethodDescriptor<Q, R>,
  request: Partial<Q>,
): Change {
  return { text, method: method as unknown as Change['method'], request };
}

export const shown = (bytes: ByteString): string => escapeBytes(fromByteString(bytes));
