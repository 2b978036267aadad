/**
 * The frame sequences of gRPC clients and proxies, recorded against etcd 3.8.
 *
 * Notation: `HEADERS`, `DATA` (a message), `LAST` (a message with END_STREAM), `END` (empty DATA
 * with END_STREAM), `RESET`, `PING`, and `STREAM+n` and `ALL+n` (stream and connection window
 * updates).
 */
export interface ClientHabits {
  readonly client: string;
  /** The ID and value of each entry in the first SETTINGS frame. */
  readonly settings: readonly (readonly [number, number])[];
  /** Sent after SETTINGS. */
  readonly hello: string;
  /** Sent for a unary call, before and after its response. */
  readonly call: string;
  readonly afterResponse: string;
  /** Sent for a message on a stream, before and after its response. */
  readonly message: string;
  readonly afterMessage: string;
  /** Sent to cancel a stream. */
  readonly cancel: string;
  /** Sent once per batch of responses. */
  readonly read: string;
}

export const CLIENT_HABITS: readonly ClientHabits[] = [
  {
    client: 'grpcio 1.86.1, as all clients on the C core: C++, C#, Ruby, PHP',
    settings: [
      [2, 0],
      [3, 0],
      [4, 4_194_304],
      [5, 4_194_304],
      [6, 16_384],
      [65_027, 1],
    ],
    hello: 'ALL+4128769',
    call: 'HEADERS STREAM+5 LAST',
    afterResponse: 'ALL+5',
    message: 'DATA',
    afterMessage: 'ALL+37 STREAM+37',
    cancel: 'RESET',
    read: 'PING',
  },
  {
    client: 'grpc-go 1.85.0',
    settings: [],
    hello: '',
    call: 'HEADERS LAST',
    afterResponse: '',
    message: 'DATA',
    afterMessage: '',
    cancel: 'RESET',
    read: 'ALL+2112 PING',
  },
  {
    client: 'grpc-java 1.85.1 (Netty)',
    settings: [
      [2, 0],
      [3, 0],
      [4, 1_048_576],
      [6, 8192],
    ],
    hello: 'ALL+983041',
    call: 'HEADERS LAST',
    afterResponse: '',
    message: 'DATA',
    afterMessage: '',
    cancel: 'RESET',
    read: 'PING',
  },
  {
    client: 'grpc-js 1.14.7',
    settings: [[4, 65_535]],
    hello: '',
    call: 'HEADERS LAST',
    afterResponse: '',
    message: 'DATA',
    afterMessage: '',
    cancel: 'END RESET',
    read: 'ALL+2112',
  },
  {
    client: 'HAProxy 2.6.12',
    settings: [
      [2, 0],
      [8, 1],
      [3, 100],
    ],
    hello: '',
    call: 'HEADERS LAST',
    afterResponse: 'STREAM+16320 ALL+16320 STREAM+64 ALL+64',
    message: 'DATA',
    afterMessage: 'STREAM+16320 ALL+16320 STREAM+64 ALL+64',
    cancel: 'END RESET',
    read: '',
  },
  {
    client: 'Envoy 1.40.0',
    settings: [
      [2, 0],
      [1, 4096],
      [8, 0],
      [3, 1024],
      [4, 16_777_216],
    ],
    hello: 'ALL+25100289',
    call: 'HEADERS LAST',
    afterResponse: '',
    message: 'DATA',
    afterMessage: '',
    cancel: 'RESET',
    read: '',
  },
  {
    client: 'GrpcChannel',
    settings: [
      [2, 0],
      [4, 1_048_576],
      [6, 65_536],
    ],
    hello: 'ALL+4128769',
    call: 'HEADERS LAST',
    afterResponse: '',
    message: 'DATA',
    afterMessage: '',
    cancel: 'RESET',
    read: '',
  },
  {
    client: 'nginx 1.22.1',
    settings: [
      [1, 0],
      [2, 0],
      [4, 2_147_483_647],
    ],
    hello: 'ALL+2147418112',
    call: 'HEADERS LAST',
    afterResponse: '',
    message: 'DATA',
    afterMessage: '',
    cancel: 'RESET',
    read: '',
  },
];
