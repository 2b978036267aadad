/**
 * A client that repeatedly grants a lease, attaches keys, sends keepalives for a while, and then
 * revokes the lease or lets it expire.
 */
import type { ClientCall } from '@conclave/base';
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
} from '@conclave/wire';
import type { SimClient } from './client.js';
import type { LeaseRecord, Renewal } from '../checkers/lease.js';
import { Method, putRequest } from './requests.js';

export class LeaseClient {
  readonly #client: SimClient;
  readonly #records: LeaseRecord[];
  readonly #minTtlSeconds: number;
  #sequence = 0;
  #stream: ClientCall | null = null;

  constructor(client: SimClient, minTtlSeconds: number, records: LeaseRecord[]) {
    this.#client = client;
    this.#records = records;
    this.#minTtlSeconds = minTtlSeconds;
    this.#again();
  }

  #again(): void {
    const { random, host, context } = this.#client;
    this.#stream?.cancel();
    this.#stream = null;
    host.after(100 + random.below(1_500), () => {
      if (!context.isEnding) this.#client.connect(() => this.#grant());
    });
  }

  #grant(): void {
    const { random } = this.#client;
    const TTL = this.#minTtlSeconds + random.below(3);
    const body = LeaseGrantRequest.encode({ ID: 0n, TTL });
    this.#client.unary('grant', Method.GRANT, body, 5_000, (outcome, callMs) => {
      if (outcome.type !== 'ok') return this.#again();
      const { ID, TTL: ttl } = LeaseGrantResponse.decode(outcome.response);
      const renewals: Renewal[] = [{ sentMs: callMs, ttl }];
      this.#records.push({ id: ID, ttl, renewals });
      this.#put(ID, () => this.#keepAlive(ID, ttl, renewals));
    });
  }

  #put(lease: bigint, then: () => void): void {
    const { random, host } = this.#client;
    const key = `l/${host.name}/${random.below(3)}`;
    const request = putRequest(key, `${host.name}-${++this.#sequence}`, lease);
    const body = PutRequest.encode(request);
    this.#client.unary('put leased', Method.PUT, body, 5_000, () => {
      if (random.chance(0.5)) this.#put(lease, then);
      else then();
    });
  }

  #keepAlive(id: bigint, ttl: number, renewals: Renewal[]): void {
    const { random, context, host } = this.#client;
    // Send times of pending keepalives. Responses arrive in request order.
    const sendTimes: number[] = [];
    let isPermanentlyLost = false;
    const call = this.#client.open(Method.KEEP_ALIVE, null, {
      message: (bytes) => {
        const response = LeaseKeepAliveResponse.decode(bytes);
        const sentMs = sendTimes.shift() ?? context.nowMs;
        renewals.push({ sentMs, ttl: response.TTL });
        context.trace.mix(response.TTL);
        context.coverage.count(response.TTL > 0 ? 'keepalive ok' : 'keepalive gone');
        if (response.TTL <= 0) isPermanentlyLost = true;
      },
      ended: (code) => {
        context.coverage.count(`keepalive ended ${code}`);
        this.#stream = null;
      },
      drained: () => undefined,
    });
    this.#stream = call;
    let rounds = 1 + random.below(8);
    const round = (): void => {
      if (isPermanentlyLost) return this.#again();
      if (rounds-- <= 0 || context.isEnding) return this.#leave(id);
      if (this.#stream === null) {
        // The stream broke, so open a new one.
        this.#client.connect(() => this.#keepAlive(id, ttl, renewals));
        return;
      }
      sendTimes.push(context.nowMs);
      this.#stream.send(LeaseKeepAliveRequest.encode({ ID: id }));
      if (random.chance(0.2)) this.#put(id, () => undefined);
      // Some keepalives are sent after the TTL has passed.
      const pace = random.chance(0.1) ? 1_200 : 250 + random.below(150);
      host.after(ttl * pace, round);
    };
    round();
  }

  #leave(id: bigint): void {
    const { random, context } = this.#client;
    if (random.chance(0.3)) {
      const body = LeaseTimeToLiveRequest.encode(
        LeaseTimeToLiveRequest.create({ ID: id, keys: true }),
      );
      this.#client.unary('time to live', Method.TIME_TO_LIVE, body, 5_000, () => undefined);
    }
    if (random.chance(0.4) && !context.isEnding) {
      const body = LeaseRevokeRequest.encode({ ID: id });
      this.#client.unary('revoke', Method.REVOKE, body, 5_000, () => this.#again());
      return;
    }
    context.coverage.count('lease left to expire');
    this.#again();
  }
}
