// The hand-written parts of docs/reference/errors.md. errors-page.ts checks them against the sources.
import type { Status } from '@conclave/base';

export type DocumentedError = readonly [
  status: keyof typeof Status,
  text: string,
  advice?: string | undefined,
];

/** What to do about each Conclave error in the API's error table, by its key in that table. */
export const ADVICE: Readonly<Record<string, string>> = {
  'passwords-busy':
    'The queue of logins and password changes is full. Retry with backoff, and look for a client that tries many wrong passwords.',
  'password-not-changeable':
    'Whether a user has a password is fixed at its creation. `conclavectl apply` re-creates a user that has `passwordFile` in the file.',
  'password-changed':
    'The watch was opened with the previous password. Log in with the new one, and resume the watch.',
  'no-passwords':
    'The member could not hash or verify a password. Check its log, and retry on another member.',
  'unknown-request':
    'The request requires a newer release on at least one member. Finish the rolling upgrade, then retry.',
  'feature-not-supported':
    'A member does not support the proposed feature number. Upgrade all members, including learners, and retry.',
  importing:
    'Write to the source cluster until you run `conclavectl migrate switch --stop-writes`. To abandon the migration, run `conclavectl migrate abort`.',
  'response-memory':
    'The memory budget for large responses is exhausted. Retry with backoff, read responses promptly, or request smaller pages.',
  'response-too-large': 'Read the range in pages, or with `RangeStream`.',
  'import-copying':
    'A migration is still copying the initial data, so this cluster cannot serve reads. Retry after the copy finishes.',
  'import-not-empty': 'Bootstrap a new cluster with empty data directories, and migrate into it.',
  'import-unknown':
    'Another command completed, aborted or restarted the migration. Run only one `conclavectl migrate` at a time.',
  'import-order':
    'The source history does not match the copied data. Migrate again with `--start-over`.',
  'quota-exceeded':
    'The write would grow a full prefix. The text normally continues with `for prefix "<prefix>": <used> of <limit> bytes used`, or `keys used`. Delete keys under that prefix, or raise its limit with `conclavectl quota set`.',
  'invalid-quota': 'Correct the prefix or the priority.',
  'invalid-revocation':
    'Send serial numbers in lowercase hexadecimal without leading zeros, and no empty name.',
  'clocks-differ':
    'A user is revoked by time of issue. Correct the wrong clock, or revoke the certificate by its file.',
  'revocation-unchecked':
    'Run `conclavectl doctor`, and check the members, their certificates and their clocks.',
  'too-many-revocations': 'Delete the user, or rotate the CA.',
  'too-many-quotas': 'Remove a quota, or use one quota for a shorter, shared prefix.',
  'quota-not-found': 'The prefix must match exactly. Check it with `conclavectl quota list`.',
  'only-copy-damaged':
    'A new voter could not receive the data, and the cluster would lose its quorum. Run `conclavectl recover restore`.',
  'catching-up':
    'A gateway reaches only members that [are not ready](security.md#members-that-are-catching-up). Retry, and run `conclavectl doctor` if the error persists.',
  'upgrade-finalized':
    'Hold an upgrade after the first member runs a release with a higher feature number. See [Downgrade](../guides/operators/upgrade.md#downgrade).',
  'downgrade-unsupported': 'See [Downgrade](../guides/operators/upgrade.md#downgrade).',
  'session-unknown':
    "A gateway's write deduplication session expired, and this attempt was not applied. The gateway handles this error itself.",
  'sequence-too-low':
    'The `SEQUENCE` of a write ID is below a `LOWEST` that was sent earlier. This attempt was not applied, but an earlier one may have been.',
  'write-id-expired':
    'This attempt was not applied, but an earlier one with this ID may have been. If there was none, create a new ID with the time in the message.',
  'write-id-reused': 'This request was not applied. Create a new ID for each write.',
  'bad-session':
    'The request has invalid session metadata. Only gateways should set this metadata; remove it from the client.',
  'sort-too-large':
    'Set a limit, read in key order and sort in the client, or raise `--memory-limit`.',
  'copied-values-too-large':
    'Put fewer keys with `ignore_value` in one transaction, or raise `--memory-limit`.',
  'applied-response-not-sent':
    'The write succeeded, but the client read its response too slowly or the memory for responses was exhausted. Read the keys instead.',
  'applied-response-too-large':
    'The write succeeded. Read the keys in pages, and use limits or omit `prev_kv` in future.',
  'answer-dropped':
    'The write succeeded, but its response was too large to retain for a retry, or its revision was compacted. Do not repeat the write; read the keys instead.',
};

const RETRY = 'Retry with backoff.';

/** Errors outside the error table, as `[gRPC status, text, advice]`. `<name>` marks a variable part. */
export const EXTENSION_ERRORS: readonly DocumentedError[] = [
  ['INVALID_ARGUMENT', 'conclave: invalid metadata key-glob: <reason>', 'Correct the key pattern.'],
  [
    'INVALID_ARGUMENT',
    'conclave: metadata key-glob is supported only by Range, RangeStream and Watch',
    'Remove the key pattern from the request.',
  ],
  ['INVALID_ARGUMENT', 'invalid pattern: <reason>', 'Correct the key pattern.'],
  [
    'INVALID_ARGUMENT',
    'conclave: too many revisions in request: <count> (limit <limit>)',
    'Split the request.',
  ],
  [
    'INVALID_ARGUMENT',
    'conclave: too many metric names in request: <count> (limit <limit>)',
    'Split the request.',
  ],
  [
    'INVALID_ARGUMENT',
    'conclave: depth must be at most <depth>, and limit at most <limit>',
    'Lower `depth` or `limit`.',
  ],
  [
    'RESOURCE_EXHAUSTED',
    'conclave: write rate limit exceeded for prefix "<prefix>": the limit is <rate> per second; retry later',
    'The write was not applied. Retry with backoff, or raise the limit with `conclavectl quota set`.',
  ],
  [
    'RESOURCE_EXHAUSTED',
    'conclave: the remaining database space is reserved for higher-priority prefixes: <used> of <quota> bytes used; compact the history or delete keys',
    'The database is close to `--quota-backend-bytes`. Compact the history, delete keys or raise that flag. Writes resume automatically.',
  ],
  ['RESOURCE_EXHAUSTED', 'conclave: too many pending requests; try again later', RETRY],
  ['NOT_FOUND', 'conclave: member <id> not found', 'Check the ID with `conclavectl member list`.'],
  [
    'FAILED_PRECONDITION',
    'conclave: member <name> <problem> (reported by <name>)',
    'The requested member is disconnected or did not respond in time. Check that it is running and that its peer URL is reachable.',
  ],
  [
    'FAILED_PRECONDITION',
    'conclave: backups are not enabled on this member; start it with --backup-dir DIR',
    'Restart the member with `--backup-dir`, or use `conclavectl snapshot save`.',
  ],
  [
    'FAILED_PRECONDITION',
    'conclave: continuous backup is not enabled on this member; start it with --backup-url URL',
    'Restart every member with `--backup-url`.',
  ],
  [
    'INVALID_ARGUMENT',
    'conclave: a prefix and a positive revision are required',
    'Set both in the `ReadArchive` request.',
  ],
  [
    'RESOURCE_EXHAUSTED',
    'conclave: a backup is already in progress',
    'Wait for that backup to finish.',
  ],
  [
    'RESOURCE_EXHAUSTED',
    'conclave: verification of <name> is already in progress',
    'Wait for that verification to finish.',
  ],
  [
    'RESOURCE_EXHAUSTED',
    'conclave: too many concurrent backup reads (limit <limit>); try again later',
    RETRY,
  ],
  ['NOT_FOUND', 'conclave: backup <name> not found', 'List the backups of that member again.'],
  [
    'UNIMPLEMENTED',
    'conclave: snapshots are not available on this member',
    'Request the snapshot from another member.',
  ],
  [
    'INVALID_ARGUMENT',
    'conclave: metadata <name> must have the form <id>:<offset>',
    'Correct the resume position, or omit it to start a new snapshot.',
  ],
  [
    'RESOURCE_EXHAUSTED',
    'conclave: snapshot: too many backups are in progress (limit <limit>); try again later',
    RETRY,
  ],
  [
    'FAILED_PRECONDITION',
    'conclave: snapshot: backup <id> is no longer available on this member',
    'The transfer cannot be resumed. Start a new snapshot.',
  ],
  [
    'UNAVAILABLE',
    'conclave: snapshot: <reason>',
    "Retry, or use another member. If the error persists, check the member's log.",
  ],
  [
    'FAILED_PRECONDITION',
    'conclave: cannot finalize the upgrade: <reasons>. Upgrade, start or remove these members',
    'Every member, including learners, must run the new release and be connected.',
  ],
  [
    'FAILED_PRECONDITION',
    'conclave: the clocks of <members> differ by <n> s; correct the wrong clock, or revoke the certificate by its file',
    'A user is revoked by time of issue. Enable time synchronization on every host.',
  ],
  [
    'FAILED_PRECONDITION',
    'conclave: a member or gateway still uses the certificate with serial <serial> (reported by <member>); install new certificates, and restart the members and gateways one at a time; <remedy>',
    'Then repeat the revocation. The remedy applies to a stolen host, which you cannot restart. The serial number may also come from `revoked.crl`.',
  ],
];

/** Errors raised before a request reaches the API, in the same form. */
export const TRANSPORT_ERRORS: readonly DocumentedError[] = [
  [
    'RESOURCE_EXHAUSTED',
    'conclave: the server has no memory for more watches or streams of this client; close unused ones',
    "Also the `cancel_reason` of a refused watch. Look for a leak in the client, or raise the container's memory limit. See [Memory for watches, streams and connections](limits.md#memory-for-watches-streams-and-connections).",
  ],
  [
    'RESOURCE_EXHAUSTED',
    'conclave: the connection has too many open streams; close unused ones',
    'Look for a leak in the client, use several connections, or raise `--max-concurrent-streams`.',
  ],
  [
    'UNAVAILABLE',
    'conclave: the server ended the stream to free memory; open it again',
    "Most clients resume their watches by themselves. Repeat a `Lock` or `Campaign`. Fix a client that does not read its watch, compact the history, or raise the container's memory limit.",
  ],
  [
    'RESOURCE_EXHAUSTED',
    'grpc: received message larger than max (<size> vs. <limit>)',
    'Send a smaller request, or raise `--max-request-bytes`.',
  ],
  [
    'INTERNAL',
    'grpc: error unmarshalling request: <reason>',
    "Check that the client uses etcd's protobuf definitions.",
  ],
  [
    'UNIMPLEMENTED',
    'unknown method <method> for service <service>',
    'Check the method name, and that the server is recent enough to support it.',
  ],
  ['UNIMPLEMENTED', 'unknown service <service>', 'Check the service name.'],
  ['RESOURCE_EXHAUSTED', 'too many concurrent requests', `HTTP API only. ${RETRY}`],
  [
    'RESOURCE_EXHAUSTED',
    'the JSON message exceeds the limit of <limit> bytes',
    'HTTP API only. Send a smaller request.',
  ],
  [
    'CANCELLED',
    'timed out after <time> ms while reading the request body',
    'HTTP API only. Send the body without long pauses.',
  ],
];

/** The errors for a request that does not fit into memory, in the same form. */
export const MEMORY_ERRORS: readonly DocumentedError[] = [
  [
    'INVALID_ARGUMENT',
    'conclave: the delete is too large: the member has too little memory to delete <count> keys at once; run conclavectl del with --batch-and-compact, or delete about <count> keys at a time and compact the history',
    'Deleted keys take memory until a compaction, which permanently deletes history. See [Free memory](../guides/operators/emergencies.md#free-memory).',
  ],
];
