/** A cluster whose work takes virtual time, and the clients of one of its servers. */
import {
  type CallHandler,
  type Channel,
  type ClientCall,
  Status,
  assertDefined,
} from '@conclave/base';
import { EtcdError, type MethodDescriptor } from '@conclave/wire';
import { type Host, ServedCluster } from '../served-cluster.js';

/** A few times the real costs with a quarter of a core, so that a storm needs few requests. */
const COST_MS = { arrival: 0.05, entry: 4, list: 10 };
export const TIMEOUT_MS = 2_000;

export type ServerType = 'member' | 'gateway';

export class StormCluster extends ServedCluster {
  /** Called with the limit of each list that a store reads. */
  onList: (limit: number) => void = () => {};
  readonly #server: Host;
  #clients = 0;

  constructor(seed: number, server: ServerType) {
    super(seed);
    this.advance(6_000);
    for (const { host, machine: opened } of this.members) {
      const machine = assertDefined(opened, 'the member has started');
      const [apply, range] = [machine.apply.bind(machine), machine.store.range.bind(machine.store)];
      machine.apply = (...entry) => {
        host.processor.spend(COST_MS.entry);
        return apply(...entry);
      };
      machine.store.range = (request, ...rest) => {
        this.onList(request.limit);
        host.processor.spend(COST_MS.list);
        return range(request, ...rest);
      };
    }
    const leader = this.members.find(({ member }) => member?.replica.isLeader);
    this.#server = assertDefined(server === 'member' ? leader : this.gateways[0], server).host;
  }

  get terms(): unknown[] {
    return this.members.map(({ member }) => member?.replica.term);
  }

  /** Returns a client with its own address. */
  connect(): StormClient {
    const host = this.newHost(`10.1.0.${++this.#clients}:1`);
    const serve = (handler: CallHandler): CallHandler => ({
      open: (call) => {
        this.#server.processor.spend(COST_MS.arrival);
        const events = handler.open(call);
        return {
          message: (bytes) => events.message(bytes),
          halfClosed: () => events.halfClosed(),
          drained: () => events.drained(),
          // These clients cancel a call only at its deadline.
          cancelled: () => events.cancelled(call.headers.timeoutMs !== null),
        };
      },
    });
    return new StormClient(host, this.dial(host, this.#server.name, serve));
  }
}

export class StormClient {
  readonly host: Host;
  readonly #channel: Channel;

  constructor(host: Host, channel: Channel) {
    this.host = host;
    this.#channel = channel;
  }

  /** Makes one attempt. The outcome is `ok` or the text of an error. */
  call<Q, R>(
    { path, request }: MethodDescriptor<Q, R>,
    fields: Partial<Q>,
    done: (outcome: string) => void,
  ): void {
    const call = this.#channel.open(path, new Map(), TIMEOUT_MS, {
      message() {},
      drained() {},
      ended: (code, text) => done(code === Status.OK ? 'ok' : text),
    });
    call.send(request.encode(request.create(fields)));
    call.halfClose();
    this.host.after(TIMEOUT_MS, () => call.cancel());
  }

  /** Opens a stream, and returns the function that sends to it, which reopens it after a timeout. */
  stream<Q, R>(
    { path, request, response }: MethodDescriptor<Q, R>,
    receive: (response: R) => void,
  ): (fields: Partial<Q>) => void {
    let call: ClientCall | null = null;
    const open = () =>
      this.#channel.open(path, new Map(), null, {
        message: (bytes) => receive(response.decode(bytes)),
        drained() {},
        ended(_code, text) {
          if (text !== EtcdError.TIMEOUT) throw new Error(`${path} ended: ${text}`);
          call = null;
        },
      });
    return (fields) => void (call ??= open()).send(request.encode(request.create(fields)));
  }
}
