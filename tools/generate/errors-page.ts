/**
 * Generates docs/reference/errors.md from the API's error table and error-advice.ts. Throws if a Conclave
 * error is undocumented, or if a documented text is no longer in the sources.
 */
import { Status } from '@conclave/base';
import { ERROR_TABLE } from '../../libs/core/server/api/src/error-table.js';
import { httpStatusOf } from '../../libs/optional/http-api/src/json/json-protocol.js';
import { ROOT, readText } from '../workspace/files.js';
import { isTestFile, listSources } from '../workspace/sources.js';
import {
  ADVICE,
  type DocumentedError,
  EXTENSION_ERRORS,
  MEMORY_ERRORS,
  TRANSPORT_ERRORS,
} from './error-advice.js';
import { code, table } from './markdown.js';

interface Literal {
  readonly text: string;
  readonly pattern: RegExp;
}

const OWN_PREFIX = /^conclave: (snapshot: )?/;
/** Literals with less fixed text, such as a prefix for another message, would match too much. */
const FIXED_CHARS_MIN = 15;

/** Returns the string literals in a directory, each with a pattern for the texts that it can produce. */
function literalsIn(directory: string): Literal[] {
  return listSources(ROOT, directory)
    .filter((file) => !isTestFile(file))
    .flatMap((file) => readText(ROOT, file).split('\n'))
    .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
    .flatMap((line) => [...line.matchAll(/(['`])(.*?)\1/g)])
    .flatMap(([, , text = '']) => {
      const parts = text.split(/\$\{.*?\}/);
      if (parts.join('').length < FIXED_CHARS_MIN) return [];
      const escaped = parts.map((part) => part.replace(/[^\w ]/g, '\\$&'));
      return [{ text, pattern: new RegExp(`^${escaped.join('.+')}$`) }];
    });
}

function findProblems(ownErrors: readonly DocumentedError[]): string[] {
  const problems: string[] = [];
  const api = [
    'libs/core/server/api/src',
    'libs/optional/console/insight/src',
    'libs/optional/v2/v2-service/src',
  ].flatMap(literalsIn);
  const others = [
    'libs/core/transport/client-endpoints/src',
    'libs/core/transport/grpc/src',
    'libs/client/grpc-client/src',
    'libs/optional/http-api/src',
    'libs/optional/v2/v2-http/src',
    'libs/core/base/src/calls',
    'libs/core/server/overload/src',
    'libs/core/server/snapshot/src',
    'libs/optional/backups/backup/src',
  ];
  const literals = [...api, ...others.flatMap(literalsIn)];
  const listed = [...EXTENSION_ERRORS, ...TRANSPORT_ERRORS].map(([, text]) => text);
  for (const text of listed) {
    // A text that the API wraps in a prefix must exist without that prefix.
    const inner = text.replace(OWN_PREFIX, '');
    const matches = ({ text: literal, pattern }: Literal): boolean =>
      pattern.test(inner) || (pattern.test(text) && !literal.startsWith('conclave: snapshot: '));
    if (inner !== '<reason>' && !literals.some(matches))
      problems.push(`not in the sources: ${text}`);
  }
  // This text is reported in Maintenance.Status, and is never the error of a request.
  const statusOnly = 'conclave: the disk has stalled';
  const documented = [...listed, ...ownErrors.map(([, text]) => text), statusOnly];
  for (const { text, pattern } of api.filter((literal) => OWN_PREFIX.test(literal.text))) {
    if (!documented.some((known) => pattern.test(known))) problems.push(`not documented: ${text}`);
  }
  for (const [, text, advice] of ownErrors) {
    if (advice === undefined) problems.push(`no advice for: ${text}`);
  }
  return problems;
}

function errorTable(errors: readonly DocumentedError[], hasAdvice: boolean): string[] {
  const rows = errors.map(([status, text, advice = '']) => [
    code(text),
    `${status} (${Status[status]})`,
    String(httpStatusOf(Status[status])),
    ...(hasAdvice ? [advice] : []),
  ]);
  return table(['Error', 'gRPC status', 'HTTP status', ...(hasAdvice ? ['What to do'] : [])], rows);
}

function statusName(status: number): keyof typeof Status {
  return Object.entries(Status).find(([, value]) => value === status)?.[0] as keyof typeof Status;
}

export function errorsPage(): string {
  // Keyed by text, because several causes can share one error.
  const byText = new Map<string, DocumentedError>(
    Object.entries(ERROR_TABLE).map(([key, { code: status, message }]) => [
      message,
      [statusName(status), message, ADVICE[key]],
    ]),
  );
  const errors = [...byText.values()].sort(([, a], [, b]) => (a < b ? -1 : 1));
  const ownErrors = errors.filter(([, text]) => OWN_PREFIX.test(text));
  const etcdErrors = errors.filter(([, text]) => !OWN_PREFIX.test(text));

  const lines = [
    '# API errors',
    '',
    'This page lists the errors of the v3 API, with the gRPC status and the status that the [HTTP API](http-api.md) returns. It is generated',
    'by `npm run generate`. In error texts, `<name>` marks a variable part.',
    '',
    'For log messages and start-up errors, see [Troubleshooting](../guides/operators/troubleshooting.md). The [v2 API](http-api.md#v2-api) uses',
    "the error codes of etcd's v2 API instead.",
    '',
    '## Conclave errors',
    '',
    'These errors have no equivalent in etcd. Their wording can change between releases, so programs should check the status instead.',
    '',
    ...errorTable(ownErrors, true),
    '## Errors of snapshots and API extensions',
    '',
    ...errorTable(EXTENSION_ERRORS, true),
    '## Transport errors',
    '',
    'These are the most common errors for a request that is rejected before it reaches the API. The HTTP API also returns',
    'INVALID_ARGUMENT (400) for malformed JSON, with a description of the problem.',
    '',
    ...errorTable(TRANSPORT_ERRORS, true),
    '## Memory errors',
    '',
    'A server refuses a request that [does not fit into its memory](limits.md#memory-for-large-requests). The request was not applied, and clients do not retry it.',
    'A large value or transaction fails with `etcdserver: request is too large` or `etcdserver: too many operations in txn request`, and the server logs',
    '`refused a request that does not fit into memory`, at most once a minute. Split the request, or raise the memory limit. A range delete has its own error:',
    '',
    ...errorTable(MEMORY_ERRORS, true),
    '## etcd errors',
    '',
    "These errors have the same text and status as in etcd, so etcd's clients recognize them. After a timeout, a write may or may not",
    'have been applied. An overloaded server or a full connection returns `etcdserver: too many requests` with',
    'RESOURCE_EXHAUSTED (429) instead of the status below.',
    '',
    ...errorTable(etcdErrors, false),
  ];

  const problems = findProblems(ownErrors);
  if (problems.length > 0)
    throw new Error(`update tools/generate/error-advice.ts:\n${problems.join('\n')}`);
  return lines.join('\n');
}
