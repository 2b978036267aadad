/** A cluster whose work takes virtual time, and the clients of one of its servers. */
import {
  type CallHandler,
  type Channel,
  type ClientCall,
  NO_PROBE,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StreamedMessage,
  assertDefined,
} from '@conclave/base';
import { InputScheduler } from '@conclave/overload';
import { EtcdError, type MethodDescriptor } from '@conclave/wire';
import type { Server } from '../accidents/server.js';
import { type Host, ServedCluster } from '../served-cluster.js';
import { PacedInput } from './paced-input.js';

/** A few times the real costs with a quarter of a core, so that a storm needs few requests. */
export const COST_MS = { arrival: 0.05, entry: 4, get: 2, list: 10 };
export const TIMEOUT_MS = 2_000;
/** Holds every record, because reading large ones from the engine would slow the tests. */
const CACHE_BYTES = 8 * 1024 * 1024;
/** A slow reader takes a streamed response in this many parts. */
const READ_STEPS = 10;

/** A `member` is the first leader. */
export type ServerType = 'member' | 'follower' | 'gateway';

export class StormCluster extends ServedCluster {
  /** Called with the limit of each get or list that a store reads. */
  onRead: (limit: number) => void = () => {};
  /** How long a store waits for its disk in each read. The response must not be streamed. */
  diskMs = 0;
  /** The work of the clients' server for each response. A rejection does not cost this. */
  responseMs = 0;
  readonly #server: Host;
  readonly #input: InputScheduler;
  #clients = 0;

  constructor(seed: number, server: ServerType) {
    super(seed, null, { cacheBytesMax: CACHE_BYTES });
    this.advance(6_000);
    for (const member of this.members) this.#chargeWork(member);
    const { leader } = this;
    const follower = this.members.find((member) => member !== leader);
    const servers = { member: leader, follower, gateway: this.gateways[0] };
    const host = (this.#server = assertDefined(servers[server], server).host);
    const { clock, scheduler } = host;
    const after = (ms: number, task: () => void): void => host.after(ms, task);
    this.#input = new InputScheduler({ probe: NO_PROBE, clock, scheduler, after });
  }

  get leader(): Server {
    const leader = this.members.find(({ member }) => member?.replica.isLeader);
    return assertDefined(leader, 'there is a leader');
  }

  get terms(): unknown[] {
    return this.members.map(({ member }) => member?.replica.term);
  }

  /** Kills a member, and starts it again after `downMs`. */
  restart(member: Server, downMs: number): void {
    const start = member.hold(false);
    const charge = (): void => {
      if (member.machine === null) member.host.after(1, charge);
      else this.#chargeWork(member);
    };
    this.time.after(downMs, () => {
      start();
      charge();
    });
  }

  /** Returns a client with its own address, which takes `readMs` to read a streamed response. */
  connect(readMs = 0): StormClient {
    const host = this.newHost(`10.1.0.${++this.#clients}:1`);
    const serve = (handler: CallHandler): CallHandler =>
      new PacedInput(
        host.name,
        this.#input,
        (call) => this.#accept(handler, call, readMs),
        (isSuspended) => host.after(1, () => client.setSuspended(isSuspended)),
      );
    const client: StormClient = new StormClient(host, this.dial(host, this.#server.name, serve));
    return client;
  }

  /** Every call of a client enters the server here. */
  #accept(handler: CallHandler, call: ServerCall, readMs: number): ServerCallEvents {
    const server = this.#server;
    let cancelResponse = (): void => {};
    server.processor.spend(COST_MS.arrival);
    const events = handler.open({
      ...call,
      send: (bytes) => {
        server.processor.spend(this.responseMs);
        return call.send(bytes);
      },
      endWithStreamed: (message) => {
        server.processor.spend(this.responseMs);
        cancelResponse = sendStreamed(server, call, message, readMs);
      },
    });
    return {
      message: (bytes) => events.message(bytes),
      halfClosed: () => events.halfClosed(),
      drained: () => events.drained(),
      cancelled() {
        // A client that sends a deadline cancels its call only at that deadline.
        events.cancelled(call.headers.timeoutMs !== null);
        cancelResponse();
      },
    };
  }

  #chargeWork({ host, machine: opened }: Server): void {
    const machine = assertDefined(opened, 'the member has started');
    const [apply, range] = [machine.apply.bind(machine), machine.store.range.bind(machine.store)];
    machine.apply = (...entry) => {
      host.processor.spend(COST_MS.entry);
      return apply(...entry);
    };
    machine.store.range = (request, done, ...rest) => {
      this.onRead(request.limit);
      host.processor.spend(request.rangeEnd.length > 0 ? COST_MS.list : COST_MS.get);
      const delayed: typeof done = (result) => host.after(this.diskMs, () => done(result));
      return range(request, this.diskMs > 0 ? delayed : done, ...rest);
    };
  }
}

/** Consumes and discards `message` at a steady speed. Returns the function that cancels it. */
function sendStreamed(
  server: Host,
  call: ServerCall,
  message: StreamedMessage,
  readMs: number,
): () => void {
  let [steps, takenBytes, isOver] = [0, 0, false];
  const take = (): void => {
    const allowedBytes = Math.floor((message.length * steps) / READ_STEPS);
    while (!isOver && message.available > 0 && takenBytes < allowedBytes)
      takenBytes += message.next(allowedBytes - takenBytes).length;
    if (!isOver && takenBytes === message.length) end(Status.OK, '');
  };
  const end: ServerCall['end'] = (code, text) => {
    isOver = true;
    call.end(code, text);
  };
  const step = (): void => {
    steps = readMs === 0 ? READ_STEPS : steps + 1;
    take();
    if (!isOver && steps < READ_STEPS) server.after(readMs / READ_STEPS, step);
  };
  message.open({ readable: () => server.scheduler.yieldTo(take), failed: end });
  server.after(readMs / READ_STEPS, step);
  return () => {
    isOver = true;
    message.cancel();
  };
}

export interface Deadline {
  readonly ms: number;
  /** An HTTP client sends no deadline, and only cancels its call. */
  readonly isSent: boolean;
}

export class StormClient {
  readonly host: Host;
  suspensions = 0;
  readonly #channel: Channel;
  /** The calls that wait for the end of a suspension, or null. */
  #waiting: (() => void)[] | null = null;

  constructor(host: Host, channel: Channel) {
    this.host = host;
    this.#channel = channel;
  }

  setSuspended(isSuspended: boolean): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = isSuspended ? waiting : null;
    if (isSuspended) this.suspensions++;
    else for (const send of waiting) send();
  }

  /** Makes one attempt. The outcome is `ok` or the text of an error. Returns a function that cancels it. */
  call<Q, R>(
    { path, request }: MethodDescriptor<Q, R>,
    fields: Partial<Q>,
    done: (outcome: string) => void,
    deadline: Deadline = { ms: TIMEOUT_MS, isSent: true },
  ): () => void {
    let state: ClientCall | 'waiting' | 'canceled' = 'waiting';
    // Like etcd's Go client, it states the timeout that remained before it waited.
    const send = (): void => {
      if (state !== 'waiting') return;
      state = this.#channel.open(path, new Map(), deadline.isSent ? deadline.ms : null, {
        message() {},
        drained() {},
        ended: (code, text) => done(code === Status.OK ? 'ok' : text),
      });
      state.send(request.encode(request.create(fields)));
      state.halfClose();
    };
    const cancel = (): void => {
      if (typeof state === 'object') return state.cancel();
      if (state === 'waiting') done('context canceled');
      state = 'canceled';
    };
    if (this.#waiting === null) send();
    else this.#waiting.push(send);
    this.host.after(deadline.ms, cancel);
    return cancel;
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
