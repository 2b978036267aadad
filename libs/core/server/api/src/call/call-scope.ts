/**
 * The values that all calls with the same request headers share, including the session, write sequence
 * and client address that a gateway adds. They are derived only once.
 */
import {
  ExtensionMetadata,
  CallerMetadata,
  type Metadata,
  NUMBER_MAX,
  type RequestHeaders,
  SessionMetadata,
  URGENT,
  type WriteSequence,
  decodeUtf8,
} from '@conclave/base';
import { type RequestType, requestTypeOf } from '@conclave/overload';
import type { KeyGlob } from '@conclave/mvcc';
import type { Cancel, ReplicaView, RequestOrigin } from '@conclave/replica';
import { InsightService, MaintenanceService, type MethodRow } from '@conclave/wire';
import type { ApiErrorCode } from '../error-table.js';
import { globOf, hasGlob } from '../kv/key-glob.js';

/** Reports whether the member's state is current enough to serve the calls on its peer port. */
export interface CallGate {
  readonly isOpen: boolean;
  /** Calls `listener` when `isOpen` may have changed, until cancelled. */
  onChange(listener: () => void): Cancel;
}

/** A member that has checked the caller's permission may query the progress of one that catches up. */
const PROGRESS_REPORT = InsightService.report.path;
/** Marks a call that another member has forwarded. Gateways drop it. */
export const FORWARDED = 'conclave-forwarded';

export class CallScope {
  readonly row: MethodRow;
  readonly headers: RequestHeaders;
  /** The session ID: 0n without a session, null if it is malformed. */
  readonly session: bigint | null;
  /** The start time of a client's session, or 0 if the session is a gateway's. */
  readonly sessionStartMs: number;
  /** The write sequence in the metadata, for calls that do not carry it separately. */
  readonly writeSequence: WriteSequence | null;
  readonly origin: RequestOrigin;
  readonly hasGlob: boolean;
  readonly requiresLeader: boolean;
  readonly requestType: RequestType | null;
  readonly gate: CallGate | null;
  readonly #hasValidVersion: boolean;
  #glob: KeyGlob | string | null = null;

  constructor(row: MethodRow, headers: RequestHeaders, gate: CallGate | null = null) {
    const { metadata } = headers;
    this.gate = row.path === PROGRESS_REPORT && metadata.has(FORWARDED) ? null : gate;
    this.row = row;
    this.headers = headers;
    const session = metadata.get(SessionMetadata.SESSION);
    this.session = sessionIdOf(session);
    this.sessionStartMs = this.session ? Number(`0x0${session?.slice(17)}`) : 0;
    this.writeSequence = this.session === 0n ? null : writeSequenceOf(metadata);
    this.origin = originOf(headers);
    this.hasGlob = hasGlob(metadata);
    this.requiresLeader = metadata.get('hasleader') === 'true';
    this.requestType = requestTypeOf(row.path, headers.isUrgent === true || metadata.has(URGENT));
    this.#hasValidVersion = isUtf8(metadata.get('client-api-version'));
  }

  /** The client accepts this member's local state from a read that has no `serializable` field. */
  get isSerializable(): boolean {
    return this.headers.metadata.get(ExtensionMetadata.SERIALIZABLE) === 'true';
  }

  /** The key pattern, null if there is none, or an error message if it is invalid. */
  get glob(): KeyGlob | string | null {
    return this.hasGlob ? (this.#glob ??= globOf(this.headers.metadata)) : null;
  }

  /** Returns why this member cannot serve the call now, or null. The order of checks is etcd's. */
  unavailableReason(replica: ReplicaView, timeoutMs: number | null): ApiErrorCode | null {
    if (timeoutMs !== null && timeoutMs <= 0) return 'deadline';
    if (this.gate !== null && !this.gate.isOpen) return 'catching-up';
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
    return this.lacksLeader(replica) && replica.electionLeftMs === 0 ? 'no-leader' : null;
  }

  /** Whether the call requires a leader, and this member has none. */
  lacksLeader(replica: ReplicaView): boolean {
    return this.requiresLeader && !replica.hasUsableLeader;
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

/** Returns the session ID, 0n if there is no session, or null if the ID is malformed. */
function sessionIdOf(text: string | undefined): bigint | null {
  if (text === undefined) return 0n;
  if (!/^[0-9a-f]{16}(@(?!0{12})[0-9a-f]{12})?$/.test(text)) return null;
  const id = BigInt(`0x${text.slice(0, 16)}`);
  return id === 0n ? null : id;
}

/** Returns null if the sequence is missing or malformed. */
function writeSequenceOf(metadata: Metadata): WriteSequence | null {
  const sequence = decimal(metadata.get(SessionMetadata.SEQUENCE));
  const lowest = decimal(metadata.get(SessionMetadata.LOWEST));
  if (sequence === null || lowest === null || lowest < 1 || lowest > sequence) return null;
  return { sequence, lowest, address: metadata.get(CallerMetadata.ADDRESS) ?? '' };
}

/** Returns the address of the client, and of the gateway that forwarded its call, if any. */
export function originOf({ metadata, peer }: RequestHeaders): RequestOrigin {
  const client = metadata.get(CallerMetadata.ADDRESS);
  if (client === undefined) return { client: peer.address, gateway: '' };
  return { client, gateway: peer.address };
}

/** Parses a non-negative safe integer. Returns null if the text is not one. */
function decimal(text: string | undefined): number | null {
  if (text === undefined || !/^\d{1,16}$/.test(text)) return null;
  const n = Number(text);
  return n <= NUMBER_MAX ? n : null;
}
