/**
 * A client that exceeds the quota and then follows the documented procedure: delete, compact,
 * defragment and disarm the alarm. The store must accept writes again afterwards.
 */
import {
  AlarmAction,
  AlarmRequest,
  AlarmResponse,
  CompactionRequest,
  DefragmentRequest,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  QuotaError,
} from '@conclave/wire';
import type { SimClient } from './client.js';
import type { Outcome } from '../checkers/history.js';
import { Method, listRequest, putRequest } from './requests.js';

const VALUE_BYTES = 2_000;
const PREFIX = 'f/';

export class QuotaClient {
  readonly #client: SimClient;
  #sequence = 0;

  constructor(client: SimClient) {
    this.#client = client;
    this.#later(() => this.#fill());
  }

  #later(next: () => void): void {
    const { host, random, context } = this.#client;
    host.after(1 + random.below(20), () => {
      if (!context.isEnding) this.#client.connect(next);
    });
  }

  #fill(): void {
    const name = `${this.#client.host.name}-${++this.#sequence}`;
    const body = PutRequest.encode(putRequest(`${PREFIX}${name}`, name.padEnd(VALUE_BYTES, '.')));
    this.#client.unary('fill', Method.PUT, body, 5_000, (outcome) => {
      const message = outcome.type === 'refused' ? outcome.message : '';
      const isFull = message.includes('space exceeded') || message.startsWith(QuotaError.RESERVED);
      if (isFull) this.#client.context.coverage.count('store is full');
      else if (outcome.type !== 'ok') this.#client.disconnect();
      this.#later(() => (isFull ? freeSpace(this.#client, () => this.#fill()) : this.#fill()));
    });
  }
}

/** Retries each step until it succeeds, then calls `done`. */
export function freeSpace(client: SimClient, done: () => void): void {
  const retry = (
    label: string,
    method: string,
    body: Uint8Array,
    next: (outcome: Outcome) => void,
  ): void => {
    client.connect(() => {
      client.unary(label, method, body, 5_000, (outcome) => {
        const isOver = outcome.type === 'ok' || outcome.message.includes('compacted');
        if (isOver) return next(outcome);
        // A learner rejects the request, so try another endpoint.
        client.disconnect();
        client.host.after(100, () => retry(label, method, body, next));
      });
    });
  };
  const { key, rangeEnd } = listRequest(PREFIX);
  const body = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key, rangeEnd }));
  retry('free', Method.DELETE, body, (outcome) => {
    if (outcome.type !== 'ok') return;
    const revision = DeleteRangeResponse.decode(outcome.response).header?.revision ?? 1;
    const compaction = CompactionRequest.encode({ revision, physical: true });
    retry('compact all', Method.COMPACT, compaction, () => {
      const defragment = DefragmentRequest.encode(DefragmentRequest.create());
      retry('defragment', Method.DEFRAGMENT, defragment, () => {
        const all = AlarmRequest.encode(AlarmRequest.create());
        retry('alarms', Method.ALARM, all, (result) => {
          const alarms = result.type === 'ok' ? AlarmResponse.decode(result.response).alarms : [];
          const disarm = (): void => {
            const one = alarms.pop();
            if (one === undefined) return done();
            const request = { ...one, action: AlarmAction.DEACTIVATE };
            retry('disarm', Method.ALARM, AlarmRequest.encode(request), disarm);
          };
          disarm();
        });
      });
    });
  });
}
