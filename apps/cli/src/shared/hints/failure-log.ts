/**
 * Records the calls that fail, so that a command that exits with an error can suggest a fix.
 *
 * Commands report errors in etcdctl's many formats, often as plain text. Observing the channel gives
 * every command hints, whichever way it reports the error. A process runs one command, so one log
 * serves the whole process.
 */
import type { StatusCode } from '@conclave/base';
import type { GrpcChannel } from '@conclave/grpc-client';

/** The settings of a connection that determine its hints. */
export interface HintContext {
  /** The prefix of the flags that configure the connection: `dest-` for `--dest-cacert`. */
  readonly flagPrefix?: string;
  readonly hasClientCertificate?: boolean;
}

export interface CallFailure extends HintContext {
  readonly url: string;
  readonly code: StatusCode;
  readonly message: string;
  /** True if the server returned the error, false if the connection failed. */
  readonly isFromServer: boolean;
  /** True if a call to another TLS endpoint has succeeded with the same flags. */
  readonly isCaProven?: boolean;
  /** Opens a new channel to the endpoint, with the same TLS settings. */
  readonly reconnect?: () => GrpcChannel;
}

/** By endpoint URL, for the endpoints that have not responded since a call failed. */
const lastFailures = new Map<string, CallFailure>();
/** The TLS endpoints at which a call has succeeded, with the prefix of their flags. */
const verified = new Map<string, string | undefined>();

export function recentFailures(): readonly CallFailure[] {
  return [...lastFailures.values()].map((failure) => ({
    ...failure,
    isCaProven: [...verified].some(
      ([url, prefix]) => url !== failure.url && prefix === failure.flagPrefix,
    ),
  }));
}

export function recordSuccess(url: string, { flagPrefix }: HintContext): void {
  lastFailures.delete(url);
  if (url.startsWith('https:')) verified.set(url, flagPrefix);
}

export function recordFailure(failure: CallFailure): void {
  lastFailures.set(failure.url, failure);
}

/** Tests run several commands in one process. */
export function clearFailureLog(): void {
  lastFailures.clear();
  verified.clear();
}
