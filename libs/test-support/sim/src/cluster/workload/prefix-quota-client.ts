/**
 * A client that changes the quotas of nested prefixes and writes under them, often beyond their
 * limits. It also sets priorities, without limits, on the prefixes of the other clients.
 */
import { encodeUtf8 } from '@conclave/base';
import {
  DeleteRangeRequest,
  PutRequest,
  QuotaError,
  QuotaPriority,
  QuotaRemoveRequest,
  QuotaSetRequest,
  type RequestOp,
  TxnRequest,
} from '@conclave/wire';
import type { SimClient } from './client.js';
import { Method, casByRevision, deleteOp, listRequest, putOp, putRequest } from './requests.js';

const LIMITED_PREFIXES = ['q/', 'q/a/', 'q/a/x/', 'q/b/'];
/** Registers, leased keys and locks. */
const OTHER_PREFIXES = ['r/', 'l/', 'lock/'];
const KEYS_PER_PREFIX = 4;

type Request = readonly [label: string, method: string, body: Uint8Array];

export class PrefixQuotaClient {
  readonly #client: SimClient;
  #sequence = 0;

  constructor(client: SimClient) {
    this.#client = client;
    this.#next();
  }

  #next(): void {
    const client = this.#client;
    const { host, random, context } = client;
    host.after(1 + random.below(60), () => {
      if (context.isEnding) return;
      client.connect(() => {
        const [label, method, body] = random.chance(0.12) ? this.#quotaChange() : this.#write();
        client.unary(label, method, body, 5_000, (outcome) => {
          // The endpoint may be a learner or cut off, unless a quota caused the error.
          if (outcome.type !== 'ok' && !isQuotaError(outcome.message)) client.disconnect();
          this.#next();
        });
      });
    });
  }

  #quotaChange(): Request {
    const { random } = this.#client;
    const isLimited = random.chance(0.7);
    const prefix = encodeUtf8(random.pick(isLimited ? LIMITED_PREFIXES : OTHER_PREFIXES));
    if (random.chance(0.25)) {
      return ['quota remove', Method.QUOTA_REMOVE, QuotaRemoveRequest.encode({ prefix })];
    }
    const request = QuotaSetRequest.create({
      prefix,
      priority: random.pick(Object.values(QuotaPriority)),
    });
    if (isLimited) {
      request.maxBytes = random.pick([0, 150, 400, 1_000]);
      request.maxKeys = random.pick([0, 2, 4, 8]);
      request.writesPerSecond = random.pick([0, 0, 0, 5, 100]);
      request.clearMaxBytes = random.chance(0.2);
      request.clearMaxKeys = random.chance(0.2);
      request.clearWritesPerSecond = random.chance(0.4);
    }
    return ['quota set', Method.QUOTA_SET, QuotaSetRequest.encode(request)];
  }

  #write(): Request {
    const { random } = this.#client;
    const [key, other] = [this.#key(), this.#key()];
    const dice = random.below(20);
    if (dice < 10) {
      return ['limited put', Method.PUT, PutRequest.encode(putRequest(key, this.#value()))];
    }
    if (dice < 12) {
      const range = dice === 10 ? listRequest(random.pick(LIMITED_PREFIXES)) : listRequest(key);
      const request = DeleteRangeRequest.create({ key: range.key, rangeEnd: range.rangeEnd });
      return ['limited delete', Method.DELETE, DeleteRangeRequest.encode(request)];
    }
    // Creates the key, or else overwrites it, together with a change to another key.
    const extra = (): RequestOp[] => {
      if (other === key) return [];
      return [random.chance(0.6) ? deleteOp(other) : putOp(other, this.#value())];
    };
    const request = casByRevision(key, 0, this.#value());
    request.success.push(...extra());
    request.failure = [...extra(), putOp(key, this.#value())];
    return ['limited txn', Method.TXN, TxnRequest.encode(request)];
  }

  #key(): string {
    const { random } = this.#client;
    return `${random.pick(LIMITED_PREFIXES)}${random.below(KEYS_PER_PREFIX)}`;
  }

  /** Values are unique, so that a commit can be attributed to its request. */
  #value(): string {
    const { host, random } = this.#client;
    return `${host.name}-${++this.#sequence}`.padEnd(random.below(140), '.');
  }
}

function isQuotaError(message: string): boolean {
  return Object.values(QuotaError).some((start) => message.startsWith(start));
}
