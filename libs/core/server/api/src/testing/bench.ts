/** An `Api` with all optional services on a fake replica, with helpers that act as its client. */
import {
  EMPTY_METADATA,
  type Metadata,
  NO_PROBE,
  type Probe,
  Random,
  type RequestHeaders,
  type ServerCall,
  type ServerCallEvents,
  type StatusCode,
  assert,
  peerAt,
} from '@conclave/base';
import { fixedMemory } from '@conclave/memory';
import { type ProcessView, insightService } from '@conclave/insight';
import { IMPORT_SERVICE } from '@conclave/migration/rpc';
import { v2Attachment } from '@conclave/v2-service';
import { type Codec, GatewayLink, LoadHistory, METHODS_BY_PATH } from '@conclave/wire';
import { API_DEFAULTS, Api, type ApiOptions, type AuthPorts } from '../index.js';
import type { BackupSource } from '../options.js';
import { FakeAuth } from './fake-auth.js';
import { FakeReplica } from './fake-replica.js';

export interface Ended {
  readonly code: StatusCode;
  readonly message: string;
}

/** Records what the client of a call receives. */
export class TestCall implements ServerCall {
  readonly headers: RequestHeaders;
  readonly messages: Uint8Array[] = [];
  ended: Ended | null = null;
  paused = false;
  /** The number of messages after which `send` returns false. */
  credit = Number.POSITIVE_INFINITY;
  events: ServerCallEvents | null = null;

  constructor(headers: RequestHeaders) {
    this.headers = headers;
  }

  send(message: Uint8Array): boolean {
    if (this.ended !== null) return true;
    this.messages.push(message);
    return --this.credit > 0;
  }

  end(code: StatusCode, message: string): void {
    this.ended ??= { code, message };
  }

  pauseInput(): void {
    this.paused = true;
  }

  resumeInput(): void {
    this.paused = false;
  }

  decoded<T>(codec: Codec<T>): T[] {
    return this.messages.map((message) => codec.decode(message));
  }
}

const PROCESS: ProcessView = {
  metrics: () => '# HELP up\nup 1\ndown{a="b"} 2\n',
  vars: () => '{}',
  load: (sinceMs) => LoadHistory.create({ startMs: sinceMs }),
  gateways: () => [
    GatewayLink.create({ instance: 7n, name: 'g1', address: '10.0.0.9', connectedMs: 3 }),
  ],
  version: '0.1.0',
  startedMs: 5,
  wallMs: () => 9,
  wantsCertificate: false,
  disk: (done) => done({ free: 3, total: 4 }),
  top: (depth, limit, done) => done({ json: JSON.stringify({ depth, limit }), countedMs: 0 }),
};

export class Bench {
  readonly replica = new FakeReplica();
  readonly auth = new FakeAuth(this.replica.tasks);
  readonly api: Api;
  readonly size = { total: 0, inUse: 0 };
  readonly probe: Probe = Object.create(NO_PROBE);
  memberIds = 100n;

  constructor(
    options: Partial<ApiOptions> = {},
    jwt: AuthPorts['jwt'] = null,
    backups?: BackupSource,
  ) {
    this.auth.jwt = jwt;
    this.api = new Api(
      { ...API_DEFAULTS, memoryHost: fixedMemory(), ...options },
      {
        replica: this.replica,
        probe: this.probe,
        random: new Random(7),
        scheduler: this.replica.tasks,
        sizeBytes: () => this.size,
        newMemberId: () => this.memberIds++,
        auth: this.auth,
        ...(backups === undefined ? {} : { backups }),
      },
    );
    const insight = {
      revisionMetadata: this.replica.revisionMetadata,
      process: PROCESS,
      events: () => [],
    };
    this.api.attach(insightService(this.api.context, insight));
    this.api.attach(v2Attachment(this.replica));
    this.api.attach(IMPORT_SERVICE);
  }

  open(
    method: string,
    metadata: Metadata = EMPTY_METADATA,
    timeoutMs: number | null = null,
  ): TestCall {
    const call = new TestCall({ method, metadata, timeoutMs, peer: peerAt('test') });
    call.events = this.api.open(call);
    return call;
  }

  /** Sends one encoded request message and runs all pending tasks. */
  raw(method: string, body: Uint8Array, metadata: Metadata = EMPTY_METADATA): TestCall {
    const call = this.open(method, metadata);
    this.send(call, body);
    return call;
  }

  send(call: TestCall, body: Uint8Array): void {
    if (call.ended === null) call.events?.message(body);
    this.replica.tasks.run();
  }

  /** Calls any method with untyped request fields. */
  call(method: string, fields: object, metadata: Metadata = EMPTY_METADATA): TestCall {
    return this.raw(method, requestBytes(method, fields), metadata);
  }

  /** Makes a call that must succeed, and returns its decoded response. */
  ok(method: string, fields: object = {}, metadata: Metadata = EMPTY_METADATA): AnyResponse {
    const call = this.call(method, fields, metadata);
    const text = `${method} ${JSON.stringify(call.ended)}`;
    if (call.ended?.code !== 0) throw new Error(text);
    assert(call.messages.length === 1, 'a unary call has one response');
    return decodeAnyResponse(method, call.messages[0] as Uint8Array);
  }

  /** Makes a call and returns its status as `CODE text`. */
  status(method: string, fields: object = {}, metadata: Metadata = EMPTY_METADATA): string {
    const { ended } = this.call(method, fields, metadata);
    return ended === null ? 'no response' : `${ended.code} ${ended.message}`;
  }
}

// Tests access the fields of any response type by name.
// eslint-disable-next-line @typescript-eslint/no-explicit-any
export type AnyResponse = any;

export function requestBytes(method: string, fields: object): Uint8Array {
  const codec = METHODS_BY_PATH.get(method)?.request as Codec<object> | undefined;
  return codec === undefined ? new Uint8Array(0) : codec.encode(codec.create(fields));
}

export function decodeAnyResponse(method: string, bytes: Uint8Array): AnyResponse {
  return METHODS_BY_PATH.get(method)?.response.decode(bytes);
}
