// Generates docs/reference/errors.md from the API's error table and error-advice.mjs. With `--check`, it
// writes nothing and fails if the page is out of date. It also fails if a Conclave error is undocumented, or
// if a documented text is no longer in the sources.
import fs from 'node:fs';
import { ADVICE, EXTENSION_ERRORS, TRANSPORT_ERRORS } from './error-advice.mjs';
import { code, table, writeOrCheck } from './generated-page.mjs';
import { loadSource } from './load-source.mjs';

const { ERROR_TABLE, Status, httpStatusOf } = await loadSource(`
  export { ERROR_TABLE } from './libs/server/api/src/error-table.ts';
  export { httpStatusOf } from './libs/transport/client-endpoints/src/json/json-status.ts';
  export { Status } from '@conclave/base';
`);

const OWN_PREFIX = /^conclave: (snapshot: )?/;
/** Literals with less fixed text, such as a prefix for another message, would match too much. */
const FIXED_CHARS_MIN = 15;

/** Returns the string literals in a directory, each with a pattern for the texts that it can produce. */
function literalsIn(directory) {
  const base = new URL(`../${directory}/`, import.meta.url);
  return fs
    .readdirSync(base, { recursive: true })
    .filter((file) => file.endsWith('.ts') && !/\.spec\.|^testing/.test(file))
    .flatMap((file) => fs.readFileSync(new URL(file, base), 'utf8').split('\n'))
    .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
    .flatMap((line) => [...line.matchAll(/(['`])(.*?)\1/g)])
    .flatMap(([, , text]) => {
      const parts = text.split(/\$\{.*?\}/);
      if (parts.join('').length < FIXED_CHARS_MIN) return [];
      const escaped = parts.map((part) => part.replace(/[^\w ]/g, '\\$&'));
      return [{ text, pattern: new RegExp(`^${escaped.join('.+')}$`) }];
    });
}

function findProblems(ownErrors) {
  const problems = [];
  const api = literalsIn('libs/server/api/src');
  const others = [
    'libs/transport/client-endpoints/src',
    'libs/transport/grpc/src',
    'libs/server/snapshot/src',
    'apps/node/src',
  ];
  const literals = [...api, ...others.flatMap(literalsIn)];
  const listed = [...EXTENSION_ERRORS, ...TRANSPORT_ERRORS].map(([, text]) => text);
  for (const text of listed) {
    // A text that the API wraps in a prefix must exist without that prefix.
    const inner = text.replace(OWN_PREFIX, '');
    const matches = ({ text: literal, pattern }) =>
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

function errorTable(errors, hasAdvice) {
  const rows = errors.map(([status, text, advice]) => [
    code(text),
    `${status} (${Status[status]})`,
    httpStatusOf(Status[status]),
    ...(hasAdvice ? [advice] : []),
  ]);
  return table(['Error', 'gRPC status', 'HTTP status', ...(hasAdvice ? ['What to do'] : [])], rows);
}

const statusName = (number) => Object.keys(Status).find((name) => Status[name] === number);
// Keyed by text, because several causes can share one error.
const byText = new Map(
  Object.entries(ERROR_TABLE).map(([key, { code: status, message }]) => [
    message,
    [statusName(status), message, ADVICE[key]],
  ]),
);
const errors = [...byText.keys()].sort((a, b) => (a < b ? -1 : 1)).map((text) => byText.get(text));
const ownErrors = errors.filter(([, text]) => OWN_PREFIX.test(text));
const etcdErrors = errors.filter(([, text]) => !OWN_PREFIX.test(text));

const lines = [
  '# API errors',
  '',
  'This page lists the errors of the v3 API, with the gRPC status and the status that the [HTTP API](http-api.md) returns. It is generated',
  'by `node tools/errors-page.mjs`. In error texts, `<name>` marks a variable part.',
  '',
  'For log messages and start-up errors, see [Troubleshooting](../guides/operators/troubleshooting.md). The [v2 API](v2-api.md) uses',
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
  '## etcd errors',
  '',
  "These errors have the same text and status as in etcd, so etcd's clients recognize them. After a timeout, a write may or may not",
  'have been applied. A gateway or connection that has reached its own limit returns `etcdserver: too many requests` with',
  'RESOURCE_EXHAUSTED (429) instead of the status below.',
  '',
  ...errorTable(etcdErrors, false),
];

const problems = findProblems(ownErrors);
for (const problem of problems) console.error(`tools/error-advice.mjs: ${problem}`);
if (problems.length > 0) process.exitCode = 1;
else writeOrCheck('docs/reference/errors.md', lines.join('\n'));
