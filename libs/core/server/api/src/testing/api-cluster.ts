/** A `MiniCluster` whose members a test calls through their RPCs. Each password is the username. */
import {
  type CallHandler,
  EMPTY_METADATA,
  type Metadata,
  Status,
  type StatusCode,
  assertDefined,
  encodeUtf8,
  peerAt,
} from '@conclave/base';
import { attachInsight } from '@conclave/insight';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { AuthService, KvService, LeaseService, type MethodDescriptor } from '@conclave/wire';
import {
  MiniCluster,
  type MiniMember,
  type MiniOptions,
} from '../../../replica/src/testing/mini-cluster.js';
import { FakeAuth } from './fake-auth.js';
import { KEY, LEASE } from './sample-requests.js';

export interface TestCall<Response> {
  readonly responses: Response[];
  /** Null while the call is open. */
  ended: { readonly code: StatusCode; readonly message: string } | null;
  cancel(): void;
}

/** Starts a call with one request. */
export function startCall<Request, Response>(
  handler: CallHandler,
  method: MethodDescriptor<Request, Response>,
  fields: Partial<Request> = {},
  metadata: Metadata = EMPTY_METADATA,
): TestCall<Response> {
  const call: TestCall<Response> = { responses: [], ended: null, cancel: () => events.cancelled() };
  const events = handler.open({
    headers: { method: method.path, metadata, timeoutMs: null, peer: peerAt('test') },
    send: (bytes) => call.responses.push(method.response.decode(bytes)) > 0,
    end: (code, message) => void (call.ended = { code, message }),
    pauseInput() {},
    resumeInput() {},
  });
  events.message(method.request.encode(method.request.create(fields)));
  if (!method.clientStreaming) events.halfClosed();
  return call;
}

export class ApiCluster extends MiniCluster {
  /** The token of root, once authentication is enabled. */
  root: Metadata = EMPTY_METADATA;

  /** Returns once the started members are ready. */
  constructor(options: Partial<MiniOptions> = {}) {
    const attach: MiniOptions['attach'] = (member) => {
      attachInsight(member);
      options.attach?.(member);
    };
    super({ members: 3, seed: 1, auth: (tasks) => new FakeAuth(tasks), ...options, attach });
    this.untilReady();
  }

  get currentLeader(): MiniMember {
    return assertDefined(this.leader, 'there is a leader');
  }

  get followers(): MiniMember[] {
    return this.members.filter(({ replica }) => replica?.isLeader === false);
  }

  /** The handler of a member's client ports. */
  clientPort({ process }: MiniMember): CallHandler {
    return assertDefined(process, 'the member runs').api;
  }

  /** The handler for gateways and other members. */
  peerPort({ id }: MiniMember): CallHandler {
    return assertDefined(this.network.ends.get(id), 'the member runs').side.handler;
  }

  untilReady(): void {
    this.until('the members are ready', () =>
      this.members.every(({ process }) => process?.readiness.isReady ?? true),
    );
  }

  /** Waits until the members have been connected for long enough to count as healthy. */
  settle(): this {
    this.advance(6_000);
    expect(this.currentLeader.running.machine.feature).toBe(FEATURE_SUPPORTED);
    return this;
  }

  /** Waits for the end of a call, and returns its error message or `ok`. */
  outcome(call: TestCall<unknown>): string {
    this.until('the call ends', () => call.ended !== null);
    return call.ended?.code === Status.OK ? 'ok' : (call.ended?.message ?? '');
  }

  /** Calls the leader as root. The call must succeed. */
  ok<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request> = {},
  ): Response {
    const call = startCall(this.clientPort(this.currentLeader), method, fields, this.root);
    expect([method.name, this.outcome(call)]).toEqual([method.name, 'ok']);
    return call.responses[0] as Response;
  }

  /** Writes `KEY`, attached to `LEASE`. */
  putSecret(): this {
    this.ok(LeaseService.leaseGrant, { ID: LEASE, TTL: 3_600 });
    this.ok(KvService.put, { key: KEY, value: encodeUtf8('secret'), lease: LEASE });
    return this;
  }

  addUser(name: string, role: string | null = null): void {
    this.ok(AuthService.userAdd, { name, password: name });
    if (role !== null) this.ok(AuthService.userGrantRole, { user: name, role });
  }

  enableAuthentication(): void {
    this.addUser('root', 'root');
    this.ok(AuthService.authEnable);
    this.root = this.login('root');
  }

  login(name: string): Metadata {
    const { token } = this.ok(AuthService.authenticate, { name, password: name });
    return new Map([['token', token]]);
  }
}
