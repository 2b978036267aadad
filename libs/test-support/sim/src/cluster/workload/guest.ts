/**
 * The authentication workload. `AuthAdmin` toggles authentication and changes the guest's
 * permissions, while `Guest` reads, writes and watches a few keys. All other clients run as root.
 */
import { encodeUtf8, toByteString } from '@conclave/base';
import {
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  DeleteRangeRequest,
  Permission,
  PermissionType,
  PutRequest,
  RangeRequest,
  UserAddOptions,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '@conclave/wire';
import type { SimClient } from './client.js';
import type { GuestWatchEvent } from '../checkers/permissions.js';
import { Method, deleteRequest, getRequest, putRequest } from './requests.js';

export const GUEST = 'guest';
/** The keys on which the guest's permissions change. */
export const GUEST_KEYS = ['s/0', 's/1', 's/2'] as const;

type Step = readonly [label: string, method: string, body: Uint8Array];

const options = UserAddOptions.create({ noPassword: true });
const addUser = (name: string): Step => [
  ...(['add user', Method.USER_ADD] as const),
  AuthUserAddRequest.encode(AuthUserAddRequest.create({ name, options })),
];
const GRANT_GUEST_ROLE: Step = [
  'grant role',
  Method.USER_GRANT,
  AuthUserGrantRoleRequest.encode({ user: GUEST, role: GUEST }),
];
const SETUP: readonly Step[] = [
  addUser('root'),
  addUser(GUEST),
  ['add role', Method.ROLE_ADD, AuthRoleAddRequest.encode({ name: GUEST })],
  [
    'grant root',
    Method.USER_GRANT,
    AuthUserGrantRoleRequest.encode({ user: 'root', role: 'root' }),
  ],
  GRANT_GUEST_ROLE,
];
const DELETE_GUEST: Step = [
  'delete user',
  Method.USER_DELETE,
  AuthUserDeleteRequest.encode({ name: GUEST }),
];
const ENABLE: Step = ['enable auth', Method.AUTH_ENABLE, AuthEnableRequest.encode({})];
const DISABLE: Step = ['disable auth', Method.AUTH_DISABLE, AuthDisableRequest.encode({})];

export class AuthAdmin {
  readonly #client: SimClient;

  /** Calls `ready` once the guest user exists. */
  constructor(client: SimClient, ready: () => void) {
    this.#client = client;
    this.#setUp([...SETUP], ready);
  }

  #setUp(steps: Step[], ready: () => void): void {
    const [step] = steps;
    if (step === undefined) {
      ready();
      return this.#again();
    }
    this.#send(step, (isDone) => this.#setUp(isDone ? steps.slice(1) : steps, ready));
  }

  #again(): void {
    if (!this.#client.random.chance(0.05)) return this.#send(this.#draw(), () => this.#again());
    this.#send(DELETE_GUEST, () => this.#setUp([addUser(GUEST), GRANT_GUEST_ROLE], () => {}));
  }

  #draw(): Step {
    const { random } = this.#client;
    if (random.chance(0.3)) return random.chance(0.7) ? ENABLE : DISABLE;
    const key = encodeUtf8(random.pick(GUEST_KEYS));
    if (random.chance(0.5)) {
      const request = AuthRoleRevokePermissionRequest.create({ role: GUEST, key });
      const body = AuthRoleRevokePermissionRequest.encode(request);
      return ['revoke right', Method.ROLE_REVOKE, body];
    }
    const { READ, WRITE, READWRITE } = PermissionType;
    const perm = Permission.create({ permType: random.pick([READ, WRITE, READWRITE]), key });
    const request = AuthRoleGrantPermissionRequest.create({ name: GUEST, perm });
    return ['grant right', Method.ROLE_GRANT, AuthRoleGrantPermissionRequest.encode(request)];
  }

  #send([label, method, body]: Step, done: (isDone: boolean) => void): void {
    const { host, random, context } = this.#client;
    host.after(20 + random.below(400), () => {
      if (context.isEnding) return;
      this.#client.connect(() => {
        this.#client.unary(label, method, body, 5_000, (outcome) => {
          if (outcome.type === 'unknown') this.#client.disconnect();
          done(outcome.type === 'ok' || outcome.message.includes('already exists'));
        });
      });
    });
  }
}

/**
 * Reads the guest's keys in a tight loop, so that gateways serve them from their caches while permissions
 * change. One reader runs as the guest. Another runs as root, and caches keys that the guest may not read.
 */
export function readGuestKeys(client: SimClient): void {
  const { host, random, context } = client;
  host.after(1 + random.below(40), () => {
    if (context.isEnding) return;
    client.connect(() => {
      const request = RangeRequest.encode(getRequest(random.pick(GUEST_KEYS)));
      client.unary('reader get', Method.RANGE, request, 5_000, (outcome) => {
        if (outcome.type === 'unknown') client.disconnect();
        readGuestKeys(client);
      });
    });
  });
}

export class Guest {
  readonly #client: SimClient;
  readonly #observations: GuestWatchEvent[];
  #isWatching = false;
  #sequence = 0;

  constructor(client: SimClient, observations: GuestWatchEvent[]) {
    this.#client = client;
    this.#observations = observations;
    this.#again();
  }

  #again(): void {
    const { host, random, context } = this.#client;
    host.after(1 + random.below(100), () => {
      if (context.isEnding) return;
      this.#client.connect(() => {
        if (!this.#isWatching && random.chance(0.3)) this.#watch();
        this.#send();
      });
    });
  }

  #send(): void {
    const { random } = this.#client;
    const key = random.pick(GUEST_KEYS);
    const [label, method, body] = random.pick<() => Step>([
      () => ['guest get', Method.RANGE, RangeRequest.encode(getRequest(key))],
      () => ['guest delete', Method.DELETE, DeleteRangeRequest.encode(deleteRequest(key))],
      () => ['guest put', Method.PUT, PutRequest.encode(putRequest(key, `${++this.#sequence}`))],
    ])();
    this.#client.unary(label, method, body, 5_000, (outcome) => {
      if (outcome.type === 'unknown') this.#client.disconnect();
      this.#again();
    });
  }

  /** The watch ends when the permission is revoked or the connection closes. */
  #watch(): void {
    const { random, context } = this.#client;
    const key = encodeUtf8(random.pick(GUEST_KEYS));
    this.#isWatching = true;
    const call = this.#client.open(Method.WATCH, null, {
      message: (bytes) => {
        const { events, canceled } = WatchResponse.decode(bytes);
        for (const { kv } of events) {
          if (kv === null) continue;
          const [seen, revision] = [toByteString(kv.key), kv.modRevision];
          this.#observations.push({ key: seen, revision, at: context.stamp() });
          context.coverage.count('guest watch event');
        }
        if (!canceled) return;
        context.coverage.count('guest watch cut');
        call?.cancel();
        this.#isWatching = false;
      },
      ended: () => (this.#isWatching = false),
      drained: () => undefined,
    });
    if (call === null) return void (this.#isWatching = false);
    const createRequest = WatchCreateRequest.create({ key });
    const requestUnion = { $case: 'createRequest', createRequest } as const;
    call.send(WatchRequest.encode({ requestUnion }));
  }
}
