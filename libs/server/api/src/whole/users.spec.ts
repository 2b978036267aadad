/** With users, too, a call that comes whole is told what it would be told if it were opened. */
import { CallerMetadata, type Metadata, Random, encodeUtf8 } from '@conclave/base';
import { seedOf } from '@conclave/testkit';
import { KvService, PermissionType } from '@conclave/wire';
import { requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';
import { toldOpened, toldWhole } from '../testing/told.js';

const { put, range, deleteRange } = KvService;
const AUTH = '/etcdserverpb.Auth';
const USERS = ['root', 'ann', 'eve'];
const [key, rangeEnd] = [encodeUtf8('a'), encodeUtf8('b')];

const SESSION: Metadata = new Map([['conclave-session', '00000000000000ab']]);

/** What an administrator does: method and fields. */
const CHANGES: readonly (readonly [method: string, fields: object])[] = [
  ['UserGrantRole', { user: 'eve', role: 'a' }],
  ['UserRevokeRole', { name: 'eve', role: 'a' }],
  ['UserGrantRole', { user: 'ann', role: 'a' }],
  ['UserRevokeRole', { name: 'ann', role: 'a' }],
  ['RoleRevokePermission', { role: 'a', key, rangeEnd }],
  [
    'RoleGrantPermission',
    { name: 'a', perm: { permType: PermissionType.READWRITE, key, rangeEnd } },
  ],
  ['RoleGrantPermission', { name: 'a', perm: { permType: PermissionType.READ, key, rangeEnd } }],
  ['UserChangePassword', { name: 'ann', password: 'ann' }],
  ['UserDelete', { name: 'eve' }],
  ['UserAdd', { name: 'eve', password: 'eve' }],
  ['AuthDisable', {}],
  ['AuthEnable', {}],
];

/** A bench, and what its clients call with: they log in again now and then. */
class Side {
  readonly bench = new SecuredBench().enable();
  #callers: Metadata[] = [];

  constructor() {
    this.bench.ok('/conclave.Session/Open', {}, SESSION);
    this.logIn();
  }

  logIn(): void {
    const named = (name: string): Metadata => new Map([[CallerMetadata.COMMON_NAME, name]]);
    const { auth } = this.bench.replica.machine;
    const tokens = USERS.filter((name) => auth.enabled && auth.user(name) !== null);
    const nobody: Metadata[] = [new Map(), new Map([['token', 'x']]), named('')];
    this.#callers = [...tokens.map((name) => this.bench.by(name)), ...USERS.map(named), ...nobody];
  }

  caller(n: number, isInSession: boolean): Metadata {
    const caller = this.#callers[n % this.#callers.length] as Metadata;
    return isInSession ? new Map([...caller, ...SESSION]) : caller;
  }

  /** It is under way, and not done, when this returns. */
  change([method, fields]: (typeof CHANGES)[number]): void {
    const root = new Map([[CallerMetadata.COMMON_NAME, 'root']]);
    const call = this.bench.open(`${AUTH}/${method}`, root);
    call.events?.message(requestBytes(`${AUTH}/${method}`, fields));
  }
}

const seed = seedOf(process.env);

test(`rights and refusals are those of an opened call, whatever changes (SEED=${seed})`, () => {
  const random = new Random(seed);
  const [whole, opened] = [new Side(), new Side()];
  const seen = new Map<string, number>();
  let sequence = 1;
  for (let i = 0; i < 2_000; i++) {
    const isChange = random.below(6) === 0;
    const change = CHANGES[random.below(CHANGES.length)] as (typeof CHANGES)[number];
    const passesMs = random.below(200) === 0 ? 400_000 : 1;
    const logsIn = random.below(40) === 0;
    for (const side of [whole, opened]) {
      side.bench.replica.clock.nowMs += passesMs;
      if (logsIn) side.logIn();
      if (isChange) side.change(change);
    }
    const write = { key: encodeUtf8(random.below(4) === 0 ? 'c' : 'a'), prevKv: true };
    const { path } = [put, range, deleteRange][random.below(3)] as typeof put;
    const body = requestBytes(path, path === range.path ? { key: write.key } : write);
    const who = random.below(99);
    const isPlaced = path !== range.path && random.below(2) === 0;
    // Some come again.
    if (isPlaced && random.below(4) > 0) sequence++;
    const place = isPlaced ? { sequence, lowest: sequence, address: '' } : null;
    const asked = (side: Side) =>
      [side.bench, path, body, side.caller(who, isPlaced), place] as const;
    const direct = toldWhole(...asked(whole));
    const told = direct ?? toldOpened(...asked(whole));
    expect([i, told]).toEqual([i, toldOpened(...asked(opened))]);
    const way = direct === null ? 'opened' : 'whole';
    const how = `${way} ${told.startsWith('0') ? 'ok' : told.trim()}`;
    seen.set(how, (seen.get(how) ?? 0) + 1);
  }
  expect(seen.get('whole ok')).toBeGreaterThan(300);
  expect([...seen.keys()]).toEqual(
    expect.arrayContaining([
      'opened 16 etcdserver: invalid auth token',
      'opened 3 etcdserver: user name is empty',
      'whole 7 etcdserver: permission denied',
    ]),
  );
});
