/** The result of a call, as its line shows it. */
import { STATUS_NAMES, Status, type StatusCode } from '@conclave/base';
import { EtcdError } from '@conclave/wire';

export interface CallResult {
  /** The JSON fields of the line. */
  readonly fields: string;
  readonly isOk: boolean;
  /** The caller's credentials or permissions were rejected. */
  readonly isDenied: boolean;
  readonly hasInvalidToken: boolean;
}

/** Other texts are not logged, because they may quote the request. */
const FIXED_TEXTS: ReadonlySet<string> = new Set(Object.values(EtcdError));
/** The status code does not identify a denial: etcd also uses InvalidArgument and Unknown. */
const DENIALS: ReadonlySet<string> = new Set([
  EtcdError.PERMISSION_DENIED,
  EtcdError.BAD_TOKEN,
  EtcdError.LOGIN_FAILED,
  EtcdError.USER_EMPTY,
  EtcdError.OLD_AUTH_REVISION,
]);

export const OK: CallResult = Object.freeze({
  fields: ',"result":"OK"',
  isOk: true,
  isDenied: false,
  hasInvalidToken: false,
});

export function resultOf(code: StatusCode, text: string): CallResult {
  if (code === Status.OK) return OK;
  const isDenied = DENIALS.has(text);
  const error = FIXED_TEXTS.has(text) ? `,"error":${JSON.stringify(text)}` : '';
  const name = STATUS_NAMES[code] ?? 'Unknown';
  const fields = `,"result":"${name}"${error}${isDenied ? ',"denied":true' : ''}`;
  return { fields, isOk: false, isDenied, hasInvalidToken: text === EtcdError.BAD_TOKEN };
}

/** Converts the `cancel_reason` of a rejected watch, which may be a status in Go's format. */
export function watchRejection(reason: string): CallResult {
  const [, name, text = reason] = /^rpc error: code = (\w+) desc = (.*)$/.exec(reason) ?? [];
  const code = STATUS_NAMES.findIndex((known) => known === name);
  return resultOf(code > 0 ? (code as StatusCode) : Status.UNKNOWN, text);
}
