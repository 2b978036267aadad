/** The Standard Schema types are copied here, as their authors recommend, to avoid a dependency. */

/**
 * A schema that implements [Standard Schema](https://standardschema.dev) version 1, as Zod, Valibot and
 * ArkType schemas do.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The result of validating a value against a `StandardSchema`. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One validation error of a `StandardSchema`. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** Formats issues on one line: `port: expected a number; host: required`. */
export function describeIssues(issues: readonly SchemaIssue[]): string {
  return issues
    .map(({ path = [], message }) => {
      const field = path
        .map((part) => String(typeof part === 'object' ? part.key : part))
        .join('.');
      return field === '' ? message : `${field}: ${message}`;
    })
    .join('; ');
}
