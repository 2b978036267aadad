/**
 * A v2 API client. It appends unique values to one queue and watches that queue as the HTTP
 * endpoint does, resuming from the next index.
 */
import { Status, decodeUtf8 } from '@conclave/base';
import { V2Request, V2Response } from '@conclave/wire';
import type { SimClient } from './client.js';
import type { QueueObservation } from '../checkers/queue.js';
import { Method } from './requests.js';

export const QUEUE = 'q';

export class V2Client {
  readonly #client: SimClient;
  readonly #observations: QueueObservation[];
  #sequence = 0;

  constructor(client: SimClient, observations: QueueObservation[]) {
    this.#client = client;
    this.#observations = observations;
    this.#append();
    this.#watch(null);
  }

  #append(): void {
    const { host, random, context } = this.#client;
    host.after(10 + random.below(300), () => {
      if (context.isEnding) return;
      this.#client.connect(() => {
        const val = `${host.name}-${++this.#sequence}`;
        const request = V2Request.create({ method: 'POST', path: `/${QUEUE}`, val });
        const body = V2Request.encode(request);
        this.#client.unary('v2 append', Method.V2_DO, body, 5_000, (outcome) => {
          if (outcome.type === 'unknown') this.#client.disconnect();
          this.#append();
        });
      });
    });
  }

  /** Resumes after `observation`, or starts a new watch at the current index if it is null. */
  #watch(observation: QueueObservation | null): void {
    this.#client.connect(() => this.#open(observation));
  }

  #open(observation: QueueObservation | null): void {
    const { host, random, context } = this.#client;
    let seen = observation;
    const call = this.#client.open(Method.V2_WAIT, null, {
      message: (bytes) => {
        const { etcdIndex, event, error } = V2Response.decode(bytes);
        if (error !== null) {
          context.coverage.count(`v2 wait ${error.code}`);
          seen = null;
        } else if (event.length === 0) {
          if (seen !== null) return;
          seen = { client: host.name, from: etcdIndex + 1, to: etcdIndex, indexes: [] };
          this.#observations.push(seen);
        } else if (seen !== null) {
          context.trace.mix(etcdIndex);
          context.coverage.count('v2 event');
          seen.indexes.push(etcdIndex);
          seen.to = etcdIndex;
          if (!decodeUtf8(event).startsWith('{"action":"create"')) seen.indexes.push(-1);
        }
      },
      ended: (code) => {
        if (code !== Status.OK) context.coverage.count('v2 wait resumed');
        host.after(50 + random.below(200), () => {
          if (!context.isEnding) this.#watch(seen);
        });
      },
      drained: () => undefined,
    });
    if (call === null) {
      host.after(100, () => this.#watch(seen));
      return;
    }
    const since = seen === null ? 0 : seen.to + 1;
    const request = { path: `/${QUEUE}`, recursive: true, stream: true, since };
    call.send(V2Request.encode(V2Request.create({ ...request, resumed: seen !== null })));
    call.halfClose();
  }
}
