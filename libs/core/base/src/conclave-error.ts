/**
 * An operational error, thrown by adapters, apps and the SDK. Pure packages return `{ ok: false,
 * code }` instead. Match on `code`, never on the message.
 */
export class ConclaveError<Code extends string = string> extends Error {
  override readonly name: string = 'ConclaveError';
  readonly code: Code;
  readonly fields: Readonly<Record<string, unknown>>;

  constructor(
    code: Code,
    message: string,
    fields: Readonly<Record<string, unknown>> = {},
    cause?: unknown,
  ) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.fields = fields;
  }
}
