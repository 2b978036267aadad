/** The values that all calls with the same request headers share. They are derived only once. */
import { type RequestHeaders, type WriteSequence, decodeUtf8 } from '@conclave/base';
import type { KeyGlob } from '@conclave/mvcc';
import type { RequestOrigin, ReplicaView } from '@conclave/replica';
import { MaintenanceService, type MethodRow } from '@conclave/wire';
import type { ApiErrorCode } from '../error-table.js';
import { globOf, hasGlob } from '../kv/key-glob.js';
import { originOf, sessionIdOf, writeSequenceOf } from './session-metadata.js';

export class CallScope {
  readonly row: MethodRow;
  readonly headers: RequestHeaders;
  /** The session ID: 0n without a session, null if it is malformed. */
  readonly session: bigint | null;
  /** The write sequence in the metadata, for calls that do not carry it separately. */
  readonly writeSequence: WriteSequence | null;
  readonly origin: RequestOrigin;
  readonly hasGlob: boolean;
  readonly requiresLeader: boolean;
  readonly #hasValidVersion: boolean;
  #glob: KeyGlob | string | null = null;

  constructor(row: MethodRow, headers: RequestHeaders) {
    const { metadata } = headers;
    this.row = row;
    this.headers = headers;
    this.session = sessionIdOf(metadata);
    this.writeSequence = this.session === 0n ? null : writeSequenceOf(metadata);
    this.origin = originOf(headers);
    this.hasGlob = hasGlob(metadata);
    this.requiresLeader = metadata.get('hasleader') === 'true';
    this.#hasValidVersion = isUtf8(metadata.get('client-api-version'));
  }

  /** The key pattern, null if there is none, or an error message if it is invalid. */
  get glob(): KeyGlob | string | null {
    return this.hasGlob ? (this.#glob ??= globOf(this.headers.metadata)) : null;
  }

  /** Returns why this member cannot serve the call now, or null. The order of checks is etcd's. */
  unavailableReason(replica: ReplicaView, timeoutMs: number | null): ApiErrorCode | null {
    if (timeoutMs !== null && timeoutMs <= 0) return 'deadline';
    if (replica.isLearner && !this.row.onLearner) return 'not-for-learner';
    if (!this.#hasValidVersion) return 'invalid-client-api-version';
    const phase = replica.machine.importPhase;
    if (phase === 'copying') {
      // A partial copy cannot be read.
      if (usesStore(this.row)) return 'import-copying';
    } else if (phase !== 'none' && this.row.rule.shape === 'keepalive') {
      // Until the import ends, leases are renewed on the source cluster.
      return 'importing';
    }
    return this.requiresLeader && !replica.hasUsableLeader ? 'no-leader' : null;
  }
}

function usesStore({ permission, path }: MethodRow): boolean {
  const isHash = path === MaintenanceService.hash.path || path === MaintenanceService.hashKV.path;
  return permission === 'keys' || isHash;
}

/** Reports whether a metadata value, which is a byte string, is valid UTF-8. */
function isUtf8(text: string | undefined): boolean {
  if (text === undefined) return true;
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c > 0xff) return true; // The transport has already decoded it.
    bytes[i] = c;
  }
  return !decodeUtf8(bytes).includes('\ufffd');
}
