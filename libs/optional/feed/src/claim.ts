/**
 * Elects the publisher: the process that creates the claim key under a lease. Safety does not
 * depend on the lease's timing, because a session confirms the claim with the store.
 *
 * The lease is renewed after a third of its TTL. The claim is held only until the lease's deadline
 * by the local clock, measured from before the keepalive was sent. A process that was paused
 * therefore loses the claim before it does anything else.
 *
 * This class performs no I/O. Apart from revocations, at most one store call is in flight.
 */
import {
  type ByteString,
  EMPTY_BYTES,
  Status,
  type StatusCode,
  decodeUtf8,
  encodeUtf8,
  fromByteString,
} from '@conclave/base';
import {
  CompareResult,
  CompareTarget,
  type KeyValue,
  KvService,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  LeaseService,
  PutRequest,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';

export type StoreCallback = (
  code: StatusCode,
  message: string,
  response: Uint8Array | null,
) => void;

export interface ClaimOptions {
  readonly key: ByteString;
  /** The key's value, which identifies this process to operators. */
  readonly owner: string;
  readonly ttlS: number;
  readonly pollMs: number;
}

export interface ClaimPorts {
  nowMs(): number;
  /**
   * Calls the store, and then `done` exactly once. For a streaming call, `done` gets the first
   * message.
   */
  call(method: string, request: Uint8Array, done: StoreCallback): void;
  won(): void;
  lost(why: string): void;
  /** Reports the current publisher, or null, with the store's revision. */
  observed(owner: string | null, revision: number): void;
}

export class PublisherClaim {
  readonly #options: ClaimOptions;
  readonly #ports: ClaimPorts;
  readonly #key: Uint8Array;
  #isCampaigning = false;
  #isCallInFlight = false;
  #lease = 0n;
  #held = false;
  #deadlineMs = 0;
  #nextPollMs = 0;
  #nextKeepAliveMs = 0;

  constructor(options: ClaimOptions, ports: ClaimPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#key = fromByteString(options.key);
  }

  get isHeld(): boolean {
    return this.#held && this.#ports.nowMs() < this.#deadlineMs;
  }

  get lease(): bigint {
    return this.#lease;
  }

  /** Acquires the claim as soon as it is free. */
  campaign(): void {
    this.#isCampaigning = true;
  }

  /**
   * Releases the claim, so that another process can take over. `done` is called even if the
   * revocation fails.
   */
  resign(done: () => void): void {
    this.#isCampaigning = false;
    const held = this.#held;
    this.#held = false;
    if (held) this.#ports.lost('resigned');
    if (this.#lease === 0n) return done();
    this.#revoke(done);
  }

  /** `isCurrent`: the key has not changed since it was read, so no read is necessary. */
  tick(isCurrent = false): void {
    const now = this.#ports.nowMs();
    if (this.#held && now >= this.#deadlineMs) this.#lose('the publisher lease expired');
    if (this.#isCallInFlight) return;
    if (this.#held && now >= this.#nextKeepAliveMs) this.#keepAlive(now);
    else if (!isCurrent && now >= this.#nextPollMs) this.#poll(now);
  }

  #lose(why: string): void {
    this.#held = false;
    this.#lease = 0n;
    this.#ports.lost(why);
  }

  #call(method: string, request: Uint8Array, done: StoreCallback): void {
    this.#isCallInFlight = true;
    this.#ports.call(method, request, (code, message, response) => {
      this.#isCallInFlight = false;
      done(code, message, response);
    });
  }

  #poll(now: number): void {
    this.#nextPollMs = now + this.#options.pollMs;
    const request = RangeRequest.encode({ ...RangeRequest.create(), key: this.#key });
    this.#call(KvService.range.path, request, (code, _message, response) => {
      if (code !== Status.OK || response === null) return;
      const { header, kvs } = RangeResponse.decode(response);
      const kv: KeyValue | undefined = kvs[0];
      const owner = kv === undefined ? null : decodeUtf8(kv.value);
      this.#ports.observed(owner, header?.revision ?? 0);
      if (this.#held) {
        if (kv === undefined || kv.lease !== this.#lease)
          this.#lose('the publisher key was deleted or overwritten');
      } else if (kv === undefined && this.#isCampaigning) this.#grant();
    });
  }

  #grant(): void {
    const sentMs = this.#ports.nowMs();
    const request = LeaseGrantRequest.encode({ TTL: this.#options.ttlS, ID: 0n });
    this.#call(LeaseService.leaseGrant.path, request, (code, _message, response) => {
      if (code !== Status.OK || response === null) return;
      const { ID, TTL } = LeaseGrantResponse.decode(response);
      this.#lease = ID;
      this.#deadlineMs = sentMs + TTL * 1_000;
      this.#nextKeepAliveMs = sentMs + (TTL * 1_000) / 3;
      if (this.#isCampaigning) this.#take();
      else this.#revoke(() => undefined);
    });
  }

  #take(): void {
    const value = encodeUtf8(this.#options.owner);
    const requestPut = PutRequest.create({ key: this.#key, value, lease: this.#lease });
    const request = TxnRequest.encode({
      compare: [
        {
          result: CompareResult.EQUAL,
          target: CompareTarget.CREATE,
          key: this.#key,
          rangeEnd: EMPTY_BYTES,
          targetUnion: { $case: 'createRevision', createRevision: 0 },
        },
      ],
      success: [{ request: { $case: 'requestPut', requestPut } }],
      failure: [],
    });
    this.#call(KvService.txn.path, request, (code, _message, response) => {
      const taken =
        code === Status.OK && response !== null && TxnResponse.decode(response).succeeded;
      // If the outcome is unknown, revoking the lease also deletes a key that was created.
      if (!taken || !this.#isCampaigning) return this.#revoke(() => undefined);
      if (this.#ports.nowMs() >= this.#deadlineMs) return;
      this.#held = true;
      this.#ports.won();
    });
  }

  #keepAlive(now: number): void {
    // Leave time for another attempt if this response is lost.
    this.#nextKeepAliveMs = now + (this.#options.ttlS * 1_000) / 6;
    const request = LeaseKeepAliveRequest.encode({ ID: this.#lease });
    this.#call(LeaseService.leaseKeepAlive.path, request, (code, _message, response) => {
      if (code !== Status.OK || response === null || !this.#held) return;
      const { TTL } = LeaseKeepAliveResponse.decode(response);
      if (TTL <= 0) return this.#lose('the publisher lease no longer exists');
      this.#deadlineMs = now + TTL * 1_000;
      this.#nextKeepAliveMs = now + (TTL * 1_000) / 3;
    });
  }

  #revoke(done: () => void): void {
    const ID = this.#lease;
    this.#lease = 0n;
    this.#ports.call(LeaseService.leaseRevoke.path, LeaseRevokeRequest.encode({ ID }), () =>
      done(),
    );
  }
}
