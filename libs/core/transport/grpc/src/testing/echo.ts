/** An echo service for tests. It records each call and its handler events in `calls`. */
import { Http1Server, PortListener, type UpgradeHook } from '@conclave/sockets';
import {
  type CallHandler,
  encodeUtf8,
  type Probe,
  type ServerCall,
  type ServerCallEvents,
  Status,
} from '@conclave/base';
import { RENEWAL_METHOD } from '@conclave/overload';

import { createGrpcServer, type GrpcServer } from '../server/grpc-server.js';
import type { GrpcLimits } from '../limits.js';

/** The events that a call's handler received. */
export interface SeenCall {
  readonly call: ServerCall;
  readonly messages: Uint8Array[];
  halfClosed: boolean;
  cancelled: boolean;
  drains: number;
}

export interface Rig {
  readonly port: number;
  readonly grpc: GrpcServer;
  readonly calls: SeenCall[];
  /** Called for every new call and every handler event. */
  onEvent: () => void;
  close(): Promise<void>;
}

type Behaviour = (seen: SeenCall) => Partial<ServerCallEvents>;

/** The methods of `test.Echo`, by name. */
const METHODS: Readonly<Record<string, Behaviour>> = {
  /** Echoes the first message. */
  Unary: ({ call, messages }) => ({
    halfClosed() {
      const first = messages[0];
      if (first !== undefined) call.send(first);
      call.end(Status.OK, '');
    },
  }),
  /** Echoes every message, and ends when the client does. */
  Bidi: ({ call }) => ({
    message: (bytes) => void call.send(bytes),
    halfClosed: () => call.end(Status.OK, ''),
  }),
  /** Fails with the request as the status message. */
  Fail: ({ call }) => ({
    message: (bytes) => call.end(Status.FAILED_PRECONDITION, new TextDecoder().decode(bytes)),
  }),
  /** Never responds. */
  Hang: () => ({}),
  /** Sends the requested number of 64 KiB messages, and respects backpressure. */
  Pour: ({ call, messages }) => {
    let left = 0;
    const chunk = new Uint8Array(64 * 1024);
    const pour = (): void => {
      while (left > 0) {
        left--;
        if (!call.send(chunk)) return;
      }
      call.end(Status.OK, '');
    };
    return {
      halfClosed() {
        left = Number(new TextDecoder().decode(messages[0] as Uint8Array));
        pour();
      },
      drained: pour,
    };
  },
  /** Sends 200 MiB and ignores backpressure. */
  Flood: ({ call }) => ({
    halfClosed() {
      const chunk = new Uint8Array(1024 * 1024);
      for (let i = 0; i < 200; i++) call.send(chunk);
    },
  }),
  /** Responds with one message of 8 MiB. */
  Huge: ({ call }) => ({
    halfClosed() {
      call.send(new Uint8Array(8 * 1024 * 1024));
      call.end(Status.OK, '');
    },
  }),
  /** Responds with the request's metadata. */
  Metadata: ({ call }) => ({
    halfClosed() {
      call.send(encodeUtf8(JSON.stringify([...call.headers.metadata])));
      call.end(Status.OK, '');
    },
  }),
  /** Ends while the client is still sending. */
  EndEarly: ({ call }) => ({
    message() {
      call.send(new Uint8Array([1]));
      call.end(Status.OK, '');
    },
  }),
};

/** Implements `test.Echo` and records every call in `calls`. */
export function echoHandler(calls: SeenCall[], event: () => void): CallHandler {
  return {
    open(call) {
      const seen: SeenCall = { call, messages: [], halfClosed: false, cancelled: false, drains: 0 };
      calls.push(seen);
      const { method } = call.headers;
      const name = method === RENEWAL_METHOD ? 'Hang' : method.slice('/test.Echo/'.length);
      const behaviour = Object.hasOwn(METHODS, name) ? METHODS[name] : undefined;
      if (behaviour === undefined) {
        call.end(Status.UNIMPLEMENTED, `unknown method ${name} for service test.Echo`);
        return { message() {}, halfClosed() {}, cancelled() {}, drained() {} };
      }
      const does = behaviour(seen);
      event();
      return {
        message(bytes) {
          seen.messages.push(bytes);
          does.message?.(bytes);
          event();
        },
        halfClosed() {
          seen.halfClosed = true;
          does.halfClosed?.();
          event();
        },
        cancelled() {
          seen.cancelled = true;
          does.cancelled?.();
          event();
        },
        drained() {
          seen.drains++;
          does.drained?.();
          event();
        },
      };
    },
  };
}

export interface RigOptions {
  readonly limits?: Partial<GrpcLimits>;
  readonly upgrade?: UpgradeHook;
  readonly url?: string;
  readonly probe?: Probe;
  readonly firstByteMs?: number;
}

/** Starts gRPC and HTTP/1.1 servers on a free loopback port. */
export async function startRig(options: RigOptions = {}): Promise<Rig> {
  const calls: SeenCall[] = [];
  const rig = { onEvent: (): void => undefined };
  const probe = options.probe === undefined ? {} : { probe: options.probe };
  const grpc = createGrpcServer({
    services: new Map([['test.Echo', echoHandler(calls, () => rig.onEvent())]]),
    ...(options.limits === undefined ? {} : { limits: options.limits }),
    ...probe,
  });
  const http1 = new Http1Server({
    handler: (request, response) => response.end(`${request.method} ${request.url}`),
    ...(options.upgrade === undefined ? {} : { upgrade: options.upgrade }),
    limits: { headersMs: 300 },
  });
  const listener = new PortListener({
    protocols: {
      http2: (socket, peer) => grpc.accept(socket, peer),
      http1: (socket) => http1.accept(socket),
    },
    ...(options.firstByteMs === undefined ? {} : { firstByteMs: options.firstByteMs }),
    ...probe,
  });
  const bound = await listener.listen(options.url ?? 'http://127.0.0.1:0');
  return Object.assign(rig, {
    port: bound.port,
    grpc,
    calls,
    async close(): Promise<void> {
      listener.close();
      await new Promise<void>((done) => grpc.shutdown(0, done));
      await new Promise<void>((done) => http1.shutdown(0, done));
    },
  });
}
