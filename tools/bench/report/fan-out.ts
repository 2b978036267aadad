/** Measures event throughput and server CPU time with many watchers of one key. */
import { FieldScanner, KvService, WatchCreateRequest, WatchService } from '@conclave/wire';
import { encode, withConnections } from '../connection.js';
import { elapsedMs } from '../load.js';
import { cpuMeter, threadSeconds } from '../resource-usage.js';
import type { Figures } from '../results.js';
import type { System } from './stage.js';

const PUT = { key: Buffer.from('bench/watched'), value: Buffer.alloc(256, 'v') };
const EVENTS_MAX = 1_000;
/** The number of writes that may not yet have reached every watcher. */
const UNDELIVERED_MAX = 4;
const TIMEOUT_MS = 60_000;
/** The numbers of two WatchResponse fields. */
const Field = { CREATED: 3, EVENTS: 11 };

/** Counts watchers and events without decoding the responses, to keep the client cheap. */
export class WatchCounter {
  created = 0;
  events = 0;
  #check = (): void => undefined;
  #failure: Error | null = null;

  readonly count = (response: Uint8Array): void => {
    const scanner = new FieldScanner(response);
    while (scanner.next()) {
      if (scanner.field === Field.EVENTS) this.events++;
      else if (scanner.field === Field.CREATED) this.created += scanner.value;
    }
    this.#check();
  };

  readonly fail = (error: Error): void => {
    this.#failure ??= error;
    this.#check();
  };

  /** Waits for a condition, which is evaluated after each response. */
  until(condition: () => boolean): Promise<void> {
    const timer = setTimeout(() => {
      this.fail(new Error(`timed out with ${this.created} watchers and ${this.events} events`));
    }, TIMEOUT_MS);
    return new Promise<void>((resolve, reject) => {
      this.#check = () => {
        if (this.#failure !== null) reject(this.#failure);
        else if (condition()) {
          this.#check = () => undefined;
          resolve();
        }
      };
      this.#check();
    }).finally(() => clearTimeout(timer));
  }
}

/** Writes the key until the watchers, on one stream per connection, have received `deliveries` events. */
export function fanOut(
  system: System,
  { watchers, conns, deliveries }: Record<'watchers' | 'conns' | 'deliveries', number>,
): Promise<Figures> {
  const events = Math.min(EVENTS_MAX, Math.ceil(deliveries / watchers));
  const createRequest = WatchCreateRequest.create({ key: PUT.key });
  const create = encode(WatchService.watch, {
    requestUnion: { $case: 'createRequest', createRequest },
  });
  return withConnections(system, conns + 1, async (at) => {
    const counter = new WatchCounter();
    const streams = Array.from({ length: conns }, (_, i) =>
      at(i).open(WatchService.watch.path, counter.count, counter.fail),
    );
    for (let i = 0; i < watchers; i++) streams[i % conns]!.send(create);
    await counter.until(() => counter.created === watchers);
    const write = async (times: number): Promise<void> => {
      counter.events = 0;
      for (let i = 1; i <= times; i++) {
        await counter.until(() => counter.events >= (i - UNDELIVERED_MAX) * watchers);
        await at(conns).send(KvService.put, PUT);
      }
      await counter.until(() => counter.events >= times * watchers);
    };
    // The first write is not measured, because the servers are still busy creating watchers.
    await write(1);
    const cpu = cpuMeter([...system.memberPids, ...system.gatewayPids], threadSeconds);
    const seconds = (await elapsedMs(() => write(events))) / 1_000;
    return { perSecond: counter.events / seconds, seconds, cpu: (cpu() * 1e6) / counter.events };
  });
}
