/** The OpenAPI 3.1 document at `/api/openapi.json`. Tests compare it with the routes and the server. */
import { ERROR_STATUS, type ErrorCode } from './api-error.js';
import { EVENT_ID_HEADER, FENCING_TOKEN_HEADER, LOCK_HEADER, TTL_HEADER } from './api-request.js';
import { LOCK_ID_PATTERN, LOCK_TTL_SECONDS, TOKEN_MAX } from './lock-routes.js';
import { PAGE_KEYS_MAX, TTL_SECONDS_MAX, WAIT_SECONDS_MAX } from './plain-limits.js';
import { REVISIONS_PATTERN, TAGS_PATTERN } from './preconditions.js';
import { PAGE_TOKEN_PATTERN } from './read-routes.js';
import { REVISION_PATTERN } from './txn-body.js';
import { LOCK_PATTERN } from './write-call.js';

const STRING = { type: 'string' };
const KEY = { type: 'string', minLength: 1 };
const REVISION = { type: 'integer', format: 'int64', minimum: 1 };
const BASE64 = {
  type: 'string',
  contentEncoding: 'base64',
  pattern: '^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$',
};
const VALUE = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };
const UUID = '[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-7[0-9a-fA-F]{3}-[89abAB][0-9a-fA-F]{3}-[0-9a-fA-F]{12}';

const count = (maximum: number): object => ({ type: 'integer', minimum: 1, maximum });
const matching = (pattern: string): object => ({ type: 'string', pattern });
const schemaRef = (name: string): object => ({ $ref: `#/components/schemas/${name}` });
const json = (schema: object): object => ({ 'application/json': { schema } });

function parameter(place: string, name: string, schema: object, description: string): object {
  return { in: place, name, schema, description };
}

const required = (optional: object): object => ({ ...optional, required: true });

const PARAMETERS = {
  pathKey: parameter('path', 'key', KEY, 'UTF-8 without a leading slash, `//`, `/./` or `/../`.'),
  key: parameter('query', 'key', KEY, 'Any key. Each `%XX` is one byte.'),
  prefix: parameter('query', 'prefix', STRING, 'The start of the keys. Empty selects all keys.'),
  delimiter: parameter(
    'query',
    'delimiter',
    KEY,
    'Lists one level. Keys that have these bytes after the prefix are grouped into `folders`.',
  ),
  lock: parameter(
    'query',
    'lock',
    matching(LOCK_PATTERN.source),
    '`NAME@TOKEN`, or `KEY@TOKEN`. The write is applied only while that lock is held with that fencing token.',
  ),
  limit: parameter(
    'query',
    'limit',
    count(PAGE_KEYS_MAX),
    'The maximum number of keys and folders.',
  ),
  page: parameter(
    'query',
    'page',
    matching(PAGE_TOKEN_PATTERN.source),
    'The `next` field of the previous page.',
  ),
  ttl: parameter('query', 'ttl', count(TTL_SECONDS_MAX), 'Seconds until the key expires.'),
  wait: parameter(
    'query',
    'wait',
    count(WAIT_SECONDS_MAX),
    'Seconds to wait for a change after `after`, or of the ETag in `If-None-Match`.',
  ),
  after: parameter('query', 'after', STRING, 'The event ID of the state that the client has.'),
  lastEventId: parameter('header', 'Last-Event-ID', STRING, 'Overrides `after`.'),
  lastEventIdInQuery: parameter('query', 'lastEventId', STRING, 'Like `Last-Event-ID`.'),
  ifMatch: parameter(
    'header',
    'If-Match',
    matching(TAGS_PATTERN.source),
    'ETags of which the key must have one, or `*` if it must exist.',
  ),
  ifNoneMatch: parameter(
    'header',
    'If-None-Match',
    matching(TAGS_PATTERN.source),
    'ETags that the key must not have, or `*` if it must not exist.',
  ),
  writeId: parameter(
    'header',
    'Write-Id',
    { ...matching(`^${UUID}$`), examples: ['019b76da-a800-7c3e-9d41-5f0a6e2b8c17'] },
    'A new version 7 UUID. All attempts with this ID return the result of the first.',
  ),
};

const HEADERS = {
  etag: { ETag: required({ description: 'The revision of the last write.', schema: STRING }) },
  eventId: { [EVENT_ID_HEADER]: required({ description: 'For `after`.', schema: STRING }) },
  token: {
    [FENCING_TOKEN_HEADER]: required({
      description: 'The revision that created the key.',
      schema: REVISION,
    }),
  },
  ttl: {
    [TTL_HEADER]: {
      description: 'The seconds that remain. 0 if the key has expired or was replaced.',
      schema: { type: 'integer' },
    },
  },
};

const COMMON_ERRORS: readonly ErrorCode[] = [
  'invalid-request',
  'unauthenticated',
  'permission-denied',
  'origin-not-allowed',
  'too-many-requests',
  'internal',
  'unavailable',
];
const WRITE_ERRORS: readonly ErrorCode[] = [
  'precondition-failed',
  'lock-lost',
  'write-id-rejected',
  'not-supported',
];

function errorResponses(...own: ErrorCode[]): object {
  const codes = [...COMMON_ERRORS, ...own];
  const entries = codes.map((code) => {
    const alike = codes.filter((other) => ERROR_STATUS[other] === ERROR_STATUS[code]);
    return [
      ERROR_STATUS[code],
      { description: alike.join(', '), content: json(schemaRef('Error')) },
    ];
  });
  return Object.fromEntries(entries) as object;
}

/** `suffix` distinguishes the operations of the two ways to give a key. */
function keyOperations(key: object, suffix: string): object {
  const { wait, after, ttl, lock, ifMatch, ifNoneMatch, writeId } = PARAMETERS;
  const ifNoneMatchOfWrite = { ...ifNoneMatch, schema: matching(REVISIONS_PATTERN.source) };
  const headers = { ...HEADERS.etag, ...HEADERS.token, ...HEADERS.eventId };
  const read = {
    parameters: [key, wait, after, ifMatch, ifNoneMatch],
    responses: {
      200: { description: 'The value.', headers, content: VALUE },
      304: { description: 'The key matches `If-None-Match`.', headers },
      ...errorResponses('key-not-found', 'precondition-failed'),
    },
  };
  const written = { ...HEADERS.etag, ...HEADERS.ttl };
  const bodiless = Object.entries(read.responses).map(([status, response]) => {
    return [status, { ...response, content: undefined }];
  });
  return {
    get: { operationId: `get${suffix}`, summary: 'Read a key', ...read },
    head: {
      operationId: `head${suffix}`,
      summary: 'Read the headers of a key',
      parameters: read.parameters,
      responses: Object.fromEntries(bodiless) as object,
    },
    put: {
      operationId: `put${suffix}`,
      summary: 'Write a key',
      parameters: [key, ttl, lock, ifMatch, ifNoneMatchOfWrite, writeId],
      requestBody: { content: VALUE },
      responses: {
        201: {
          description: 'The key was created with `If-None-Match: *`.',
          headers: { ...written, ...HEADERS.token },
        },
        204: { description: 'The key was written.', headers: written },
        ...errorResponses(
          ...WRITE_ERRORS,
          'not-applied',
          'body-timeout',
          'too-large',
          'quota-exceeded',
        ),
      },
    },
    delete: {
      operationId: `delete${suffix}`,
      summary: 'Delete a key',
      parameters: [key, lock, ifMatch, ifNoneMatchOfWrite, writeId],
      responses: {
        204: { description: 'The key was deleted.' },
        ...errorResponses(...WRITE_ERRORS, 'key-not-found'),
      },
    },
  };
}

function renewOperations(key: object, suffix: string): object {
  const ownTag = matching(TAGS_PATTERN.source.replace('\\*|', ''));
  const headers = { ...HEADERS.etag, ...HEADERS.ttl, ...HEADERS.token };
  return {
    post: {
      operationId: `renew${suffix}`,
      summary: 'Restart the TTL of a key, without a new revision',
      parameters: [key, required(parameter('header', 'If-Match', ownTag, 'The ETag of the PUT.'))],
      responses: {
        204: { description: 'The TTL was restarted.', headers },
        ...errorResponses('precondition-failed', 'precondition-required', 'no-ttl'),
      },
    },
  };
}

const LOCK_HEADERS = {
  [LOCK_HEADER]: required({ description: 'The encoded value for `lock`.', schema: STRING }),
  ...HEADERS.token,
};
const waitFor = (description: string): object => ({ ...PARAMETERS.wait, description });

function holderOperation(name: object, suffix: string): object {
  const headers = { ...LOCK_HEADERS, ...HEADERS.etag };
  return {
    operationId: `getHolder${suffix}`,
    summary: 'Read or follow the holder of a lock, or the leader of an election',
    parameters: [
      name,
      waitFor('Seconds to wait for a holder, or for a change of the one in `If-None-Match`.'),
      PARAMETERS.ifNoneMatch,
    ],
    responses: {
      200: { description: "The holder's value.", headers, content: VALUE },
      304: { description: 'The holder matches `If-None-Match`.', headers },
      ...errorResponses('key-not-found', 'no-ttl'),
    },
  };
}

function lockOperations(name: object, suffix: string): object {
  const query = parameter.bind(null, 'query');
  const id = required(
    query(
      'id',
      matching(LOCK_ID_PATTERN.source),
      'New for each acquisition, preferably `lock-` and a UUID.',
    ),
  );
  const token = query('token', count(TOKEN_MAX), 'The fencing token of the acquisition.');
  const ttl = { ...PARAMETERS.ttl, description: `In seconds. Default: ${LOCK_TTL_SECONDS}.` };
  const remaining = 'The seconds for which the lock is held, from when the request was sent.';
  const held = {
    description: 'The caller holds the lock.',
    headers: {
      ...LOCK_HEADERS,
      ETag: required({
        description: 'The fencing token.',
        schema: STRING,
      }),
      [TTL_HEADER]: required({ description: remaining, schema: REVISION }),
    },
  };
  return {
    get: holderOperation(name, suffix),
    put: {
      operationId: `acquire${suffix}`,
      summary: 'Acquire a lock, or campaign in an election',
      parameters: [
        name,
        id,
        ttl,
        waitFor('Seconds to wait. Without it, the caller is not queued.'),
      ],
      requestBody: { description: "Default: the client's address.", content: VALUE },
      responses: {
        204: held,
        ...errorResponses(
          'lock-held',
          'lock-lost',
          'no-ttl',
          'body-timeout',
          'too-large',
          'quota-exceeded',
        ),
      },
    },
    post: {
      operationId: `renew${suffix}`,
      summary: 'Restart the TTL of a lock',
      parameters: [name, id, token],
      responses: { 204: held, ...errorResponses('lock-lost') },
    },
    delete: {
      operationId: `release${suffix}`,
      summary: 'Release a lock, or leave its queue',
      parameters: [name, id, token],
      responses: {
        204: { description: 'The ID neither holds the lock nor waits for it.' },
        ...errorResponses(),
      },
    },
  };
}

const TXN_OPERATION = {
  operationId: 'txn',
  summary: 'Check the revisions of several keys, and then put and delete atomically',
  parameters: [PARAMETERS.lock, PARAMETERS.writeId],
  requestBody: { required: true, content: json(schemaRef('Transaction')) },
  responses: {
    204: { description: 'The transaction was applied.', headers: HEADERS.etag },
    ...errorResponses(...WRITE_ERRORS, 'body-timeout', 'too-large', 'quota-exceeded'),
  },
};

/** The forms of an object that has bytes under `name`, as text or as base64. */
function withBytes(name: string, minLength: number, others: readonly object[] = [{}]): object[] {
  const forms = [
    { [name]: { ...STRING, minLength } },
    { [`${name}Base64`]: { ...BASE64, minLength } },
  ];
  return others.flatMap((other) => forms.map((form) => ({ ...other, ...form })));
}

function listOf(description: string, forms: readonly object[]): object {
  const oneOf = forms.map((properties) => {
    return {
      type: 'object',
      properties,
      required: Object.keys(properties),
      additionalProperties: false,
    };
  });
  return { type: 'array', description, items: { oneOf } };
}

const EXPECTED_REVISION = {
  description: "The number in the key's ETag, or null if the key must not exist.",
  oneOf: [count(999_999_999_999_999), matching(REVISION_PATTERN.source), { type: 'null' }],
};

const EVENTS_DESCRIPTION = `Give either \`prefix\` or \`key\`. The data of each event is JSON.

- \`reset\`: the state follows, so discard all keys.
- \`put\`: an Entry.
- \`delete\`: an Entry without a value.
- \`sync\`: the state or a revision is complete.
- \`heartbeat\`: sent after 10 seconds without another event.
- \`error\`: an Error, after which the stream ends.`;

function selectionPaths(): object {
  const { key, prefix, delimiter, limit, page, wait, after, lastEventId } = PARAMETERS;
  const list = {
    operationId: 'list',
    summary: 'List the keys with a prefix, in pages at one revision',
    parameters: [required(prefix), delimiter, limit, page, wait, after],
    responses: {
      200: { description: 'A page.', headers: HEADERS.eventId, content: json(schemaRef('Page')) },
      ...errorResponses('page-expired'),
    },
  };
  const events = {
    operationId: 'events',
    summary: 'Receive the state of a prefix or a key, and then its changes',
    description: EVENTS_DESCRIPTION,
    parameters: [prefix, key, after, lastEventId, PARAMETERS.lastEventIdInQuery],
    responses: {
      200: { description: 'Server-sent events.', content: { 'text/event-stream': {} } },
      ...errorResponses(),
    },
  };
  return { '/api/list': { get: list }, '/api/events': { get: events } };
}

const SCHEMAS = {
  Entry: {
    type: 'object',
    description: 'A key or value that is not UTF-8 is in its base64 field instead.',
    required: ['revision'],
    properties: {
      key: STRING,
      keyBase64: BASE64,
      value: STRING,
      valueBase64: BASE64,
      revision: { ...REVISION, description: 'The revision of the last write, as in the ETag.' },
    },
  },
  Folder: {
    type: 'object',
    description: 'The common prefix of its keys, which ends with the delimiter.',
    properties: { key: STRING, keyBase64: BASE64 },
  },
  Page: {
    type: 'object',
    required: ['revision', 'keys'],
    properties: {
      revision: REVISION,
      keys: { type: 'array', items: schemaRef('Entry') },
      folders: { type: 'array', items: schemaRef('Folder'), description: 'Only with `delimiter`.' },
      next: { ...STRING, description: 'Absent on the last page.' },
    },
  },
  Transaction: {
    type: 'object',
    description: 'A key may be put only once, and not also be deleted.',
    additionalProperties: false,
    properties: {
      if: listOf(
        'Conditions, which must all hold.',
        withBytes('key', 1, [{ revision: EXPECTED_REVISION }]),
      ),
      put: listOf(
        'Keys to write. They become permanent.',
        withBytes('value', 0, withBytes('key', 1)),
      ),
      delete: listOf('Keys and prefixes to delete.', [
        ...withBytes('key', 1),
        ...withBytes('prefix', 1),
      ]),
    },
  },
  Error: {
    type: 'object',
    required: ['code', 'message'],
    properties: {
      code: { ...STRING, enum: Object.keys(ERROR_STATUS) },
      message: STRING,
      failed: {
        type: 'array',
        items: { type: 'integer' },
        description: "The indexes of a transaction's conditions that have failed.",
      },
      writeIdTime: {
        ...REVISION,
        description: 'The Unix time in milliseconds for a new `Write-Id`.',
      },
    },
  },
};

export function openApiDocument(): object {
  const [inPath, inQuery] = [required(PARAMETERS.pathKey), required(PARAMETERS.key)];
  return {
    openapi: '3.1.0',
    info: {
      title: 'Conclave plain HTTP API',
      version: '1',
      description: 'Keys, TTLs, transactions, locks and change streams with raw values.',
    },
    security: [{}, { password: [] }, { token: [] }, { certificate: [] }],
    paths: {
      '/api/keys/{key}': keyOperations(inPath, 'Key'),
      '/api/keys': keyOperations(inQuery, 'AnyKey'),
      '/api/txn': { post: TXN_OPERATION },
      '/api/renew/{key}': renewOperations(inPath, 'Key'),
      '/api/renew': renewOperations(inQuery, 'AnyKey'),
      '/api/locks/{key}': lockOperations(inPath, 'Lock'),
      '/api/locks': lockOperations(inQuery, 'AnyLock'),
      ...selectionPaths(),
    },
    components: {
      schemas: SCHEMAS,
      securitySchemes: {
        password: { type: 'http', scheme: 'basic' },
        token: { type: 'http', scheme: 'bearer', description: 'From `/v3/auth/authenticate`.' },
        certificate: { type: 'mutualTLS' },
      },
    },
  };
}
