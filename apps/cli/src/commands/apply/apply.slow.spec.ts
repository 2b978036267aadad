/**
 * Runs `apply` on generated pairs of a store and a file, against a real member. The member is inspected after
 * every write, and each case is also interrupted and run again. `SEED` selects the cases.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { isExhaustive } from '@conclave/testkit/exhaustive';
import { dispatch } from '../../dispatch.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { nativeCommand } from '../../shared/subcommand/native-command.js';
import { CapturedOutput } from '../../testing/cli.js';
import { applyInitialAccess, checkInitialAccess } from '../compose/initial-access.js';
import {
  type Grant,
  type Model,
  PASSWORDS,
  accessOf,
  expectedStore,
  generateFile,
  generateStore,
  textOf,
} from './testing/generated-case.js';
import { TestStore } from './testing/test-store.js';

const SEED = testSeed(process.env);
const CASES = Array.from({ length: isExhaustive ? 600 : 60 }, (_, i) => i);
const EMPTY: Model = { authentication: false, roles: {}, users: {}, quotas: {}, keys: {} };
const ONLY_ROOT: Model = {
  ...EMPTY,
  authentication: true,
  roles: { root: [] },
  users: { root: { roles: ['root'], password: 'old' } },
};
const READS = /(Get|List|Range|Status|Authenticate|Gateways)$/;

const directory = mkdtempSync(join(tmpdir(), 'conclave-apply-'));
let store: TestStore;
/** Runs after each write of a command. If it throws, the command loses the response. */
let afterWrite: (count: number) => unknown;
let writes = 0;
let errorOutput: CapturedOutput;
/** The users whose loss of access a command of this test has announced before its first write. */
const announced = new Set<string>();

beforeAll(async () => {
  store = await TestStore.start();
  for (const password of PASSWORDS) writeFileSync(join(directory, password), password);
  const request = Reflect.get(Endpoints.prototype, 'request');
  jest.spyOn(Endpoints.prototype, 'request').mockImplementation(async function (
    this: Endpoints,
    method,
    ...rest
  ) {
    if (writes === 0 && !READS.test(method.path))
      for (const [, user] of errorOutput.captured.matchAll(/user (\S+) will briefly lose/g))
        announced.add(user!);
    const response = await request.call(this, method, ...rest);
    if (!READS.test(method.path)) await afterWrite(++writes);
    return response;
  });
});
beforeEach(() => {
  afterWrite = () => undefined;
  announced.clear();
});
afterAll(async () => {
  jest.restoreAllMocks();
  await store.stop();
  rmSync(directory, { recursive: true });
});

async function ctl(args: string[], user = 'root') {
  const [out, err] = [new CapturedOutput(), new CapturedOutput()];
  const environment = {
    CONCLAVECTL_ENDPOINTS: store.url,
    CONCLAVECTL_COMMAND_TIMEOUT: '60s',
    ...(store.auth.enabled && { CONCLAVECTL_USER: `${user}:${store.passwordOf(user)}` }),
  };
  [writes, errorOutput] = [0, err];
  const code = await dispatch({ args, program: 'conclavectl', environment, out, err });
  return { code, out: out.captured, err: err.captured, writes };
}

function apply(text: string, flags: string[] = [], user = 'root') {
  writeFileSync(join(directory, 'access.yml'), text);
  return ctl(['apply', join(directory, 'access.yml'), ...flags], user);
}

function interruptAt(last: number): (count: number) => void {
  return (count) => {
    if (count === last) throw new Error('interrupted');
  };
}

const isCertificate = (line: string): boolean => line.includes(' certificate ');

async function expectStore(model: Model): Promise<void> {
  expect(store.auth.enabled).toBe(model.authentication);
  expect(await store.data()).toEqual({ keys: model.keys, quotas: model.quotas });
  expect(store.access().filter(isCertificate)).toEqual(accessOf(model).filter(isCertificate));
  if (model.authentication)
    expect(await store.triedAccess()).toEqual(
      accessOf(model).filter((line) => !isCertificate(line)),
    );
}

/** The documented reasons for exit code 3 that apply to a case. */
function refusals(before: Model, file: Partial<Model>, prunes: boolean, caller: string): string[] {
  const after = expectedStore(before, file, prunes);
  const users = Object.entries(file.users ?? {});
  const overflows = Object.entries(before.quotas).some(([prefix, old]) => {
    const held = Object.entries(after.keys).filter(([key]) => key.startsWith(prefix));
    const used = { keys: held.length, bytes: held.flat().join('').length };
    return (
      held.some(([key]) => !(key in before.keys)) &&
      (['keys', 'bytes'] as const).some(
        (limit) =>
          used[limit] > Math.max(old[limit] ?? Infinity, after.quotas[prefix]?.[limit] ?? Infinity),
      )
    );
  });
  return Object.entries({
    'is not declared': users.some(([, { roles }]) =>
      roles.some((role) => role !== 'root' && !after.roles[role]),
    ),
    'root could not log in':
      after.authentication && !before.authentication && !file.users?.['root']?.password,
    'who runs this command':
      caller !== 'root' &&
      !(after.users[caller]?.roles.includes('root') && after.users[caller].password),
    'the file does not mention': users.some(
      ([name, { password, keepsPassword }]) =>
        name !== 'root' &&
        !password &&
        keepsPassword === undefined &&
        (before.authentication
          ? before.users[name]?.password
          : file.authentication && before.users[name]),
    ),
    'protect nothing':
      !after.authentication && users.length + Object.keys(file.roles ?? {}).length > 0,
    'users that the file omits':
      prunes &&
      !file.users &&
      (file.roles || file.authentication) &&
      Object.keys(before.users).some((name) => name !== 'root'),
    'raise the limit': overflows,
  }).flatMap(([reason, applies]) => (applies ? reason : []));
}

test.each(CASES)(
  `SEED=${SEED}, case %i: no step adds or removes access beyond what the file changes`,
  async (index) => {
    const random = new Random(SEED * 1_000 + index);
    const [before, file, prunes] = [
      generateStore(random),
      generateFile(random),
      random.chance(0.6),
    ];
    const admins = Object.entries(before.users).filter(
      ([, user]) => user.password && user.roles.includes('root'),
    );
    const caller = before.authentication ? random.pick(admins)[0] : 'root';
    const run = (...flags: string[]) =>
      apply(textOf(file), [...flags, `--prune=${prunes}`], caller);
    const after = expectedStore(before, file, prunes);
    const allowed = new Set([...accessOf(before), ...accessOf(after)]);
    const kept = accessOf(before).filter((line) => accessOf(after).includes(line));
    const violations: string[] = [];
    const interrupted = new Set<string>();
    const inspect = (): void => {
      if (!store.auth.enabled) return void (before.authentication && violations.push('open'));
      const access = store.access();
      violations.push(...access.filter((line) => !allowed.has(line)));
      for (const line of kept.filter((one) => !access.includes(one))) {
        const user = line.split(' ')[0]!;
        interrupted.add(user);
        if (!announced.has(user)) violations.push(`lost: ${line}`);
      }
      if (!PASSWORDS.some((one) => access.includes(`root ${one} admin`)))
        violations.push('no root');
    };
    afterWrite = inspect;
    await store.load(before);
    const [dry, real] = [await run('--dry-run'), await run()];
    expect(violations).toEqual([]);
    expect(announced).toEqual(interrupted);
    const reasons = refusals(before, file, prunes, caller);
    expect({ ...dry, out: dry.out.replace('would be made', 'made') }).toEqual({
      ...real,
      writes: 0,
    });
    for (const reason of reasons)
      expect(real).toMatchObject({ code: 3, writes: 0, err: expect.stringContaining(reason) });
    if (reasons.length > 0) return;
    expect(real).toMatchObject({ code: 0, err: expect.not.stringContaining('Error') });
    await expectStore(after);
    // Without authentication, a declared password cannot be checked, and is set again.
    const repeated = await run();
    const isRecreated = !after.authentication && repeated.out.includes('to create it again');
    expect(repeated).toMatchObject({ code: 0, ...(!isRecreated && { writes: 0 }) });

    if (real.writes === 0) return;
    await store.load(before);
    afterWrite = interruptAt(1 + random.below(real.writes));
    expect((await run()).code).not.toBe(0);
    afterWrite = inspect;
    let again = await run();
    if (!store.auth.enabled && again.err.includes('may have a password')) {
      for (const user of Object.values(file.users ?? {})) user.keepsPassword ??= true;
      again = await run();
    }
    expect(again.code).toBe(0);
    expect(violations).toEqual([]);
    await expectStore(after);
  },
);

test.each(CASES.slice(0, CASES.length / 3))(
  `SEED=${SEED}, case %i: export and apply reproduce a store`,
  async (index) => {
    const original = generateStore(new Random(SEED * 1_000 + index));
    await store.load(original);
    const exported = await ctl(['export', '-w', 'yaml']);
    expect((await apply(exported.out, ['--prune'])).code).toBe(0);
    const root = original.users['root'];
    if (root && !root.roles.includes('root')) {
      expect(exported.err).toContain('apply will give it that role');
      root.roles.push('root');
    }
    await expectStore(original);
    await store.load(original.authentication ? ONLY_ROOT : EMPTY);
    expect((await apply(exported.out)).code).toBe(0);
    for (const [name, user] of Object.entries(original.users))
      if (name !== 'root') user.password = null;
    await expectStore(original);
    expect((await ctl(['export', '-w', 'yaml'])).out).toBe(exported.out);
  },
);

const NARROW: Grant = { key: 'b', end: '', type: 2 };
const WIDE: Grant = { key: 'b', end: 'd', type: 2 };
const OTHER: Grant = { key: 'a/', end: 'a0', type: 2 };

/** The user ann has the roles in `held`. */
function withAnn(roles: Model['roles'], password = 'old', held = Object.keys(roles)): Model {
  return { ...ONLY_ROOT, roles, users: { ...ONLY_ROOT.users, ann: { roles: held, password } } };
}

/** Expects that ann can read and write the key b after every write of `action`, and that her watch survives. */
function expectUndisturbed(action: () => Promise<unknown>): Promise<void> {
  // A new password ends the stream, which the client then resumes.
  const password = (): string => store.passwordOf('ann') ?? '';
  return store.asUser('ann', password, async (client) => {
    const watch = client.watch('b');
    await watch.started;
    afterWrite = () =>
      expect(store.access()).toEqual(
        expect.arrayContaining(['ann certificate read b', 'ann certificate write b']),
      );
    await action();
    await ctl(['put', 'b', 'v']);
    expect((await watch[Symbol.asyncIterator]().next()).done).toBe(false);
  });
}

async function applyWithoutWarning(file: Model): Promise<void> {
  expect(await apply(textOf(file), ['--prune'])).toMatchObject({ code: 0, err: '' });
}

describe('a running service keeps its access and its watch', () => {
  test.each([
    ['a range is widened', { a: [NARROW] }, withAnn({ a: [WIDE] })],
    ['a range is narrowed', { a: [WIDE] }, withAnn({ a: [NARROW] })],
    ['a range is widened with a new password', { a: [NARROW] }, withAnn({ a: [WIDE] }, 'new')],
    ['its role is renamed', { a: [NARROW] }, withAnn({ b: [NARROW] })],
    [
      'its role is split',
      { a: [NARROW] },
      withAnn({ a: [{ ...NARROW, type: 0 }], b: [{ ...NARROW, type: 1 }] }),
    ],
    [
      'two roles swap their ranges',
      { a: [NARROW], b: [OTHER] },
      withAnn({ a: [OTHER], b: [NARROW] }),
    ],
    [
      'its old role gets other keys',
      { a: [NARROW] },
      withAnn({ a: [OTHER], b: [NARROW] }, 'old', ['b']),
    ],
    [
      'its password and its role are replaced',
      { a: [WIDE] },
      withAnn({ b: [OTHER, NARROW] }, 'new'),
    ],
  ])('if %s', async (_, roles, file) => {
    await store.load(withAnn(roles));
    await expectUndisturbed(() => applyWithoutWarning(file));
  });

  test('if a key is rejected, which does not postpone a revocation', async () => {
    await store.load(withAnn({ a: [WIDE] }));
    const file = { ...withAnn({ a: [NARROW] }), keys: { big: 'x'.repeat(1_800_000) } };
    await expectUndisturbed(async () =>
      expect((await apply(textOf(file), ['--prune'])).err).toContain('too large'),
    );
    expect(store.access()).not.toContain('ann old read c');
  });

  test('if no order exists, and the operator follows the warning', async () => {
    await store.load(withAnn({ a: [WIDE] }));
    const file = withAnn({ a: [{ key: 'a/', end: 'c', type: 2 }] }, 'new');
    expect((await apply(textOf(file), ['--prune', '--dry-run'])).err).toMatch(
      /user ann will briefly lose.*an additional role/,
    );
    await expectUndisturbed(async () => {
      const additional = [{ ...WIDE, end: 'c' }];
      await applyWithoutWarning(withAnn({ a: [WIDE], additional }));
      await applyWithoutWarning(withAnn({ ...file.roles, additional }, 'new'));
      await applyWithoutWarning(file);
    });
  });
});

describe('--prune with an export in the format without keepPassword', () => {
  const text = `# Passwords cannot be exported. Add passwordFile to each user who logs in with one.

authentication: true
roles:
  root:
    permissions: []
users:
  ann:
    roles: []
  root:
    roles:
      - root
quotas: {}
keys: {}
`;
  beforeEach(() => store.load(withAnn({ root: [] }, 'old', [])));

  test.each([
    ['as it was written', text],
    ['after an editor has saved it', `\ufeff---\n${text}`.replaceAll('\n', '\r\n')],
  ])('changes nothing %s', async (_, file) => {
    expect(await apply(file, ['--prune'])).toMatchObject({ code: 0, writes: 0 });
  });

  test('removes a password with keepPassword: false', async () => {
    await apply(text.replace('roles: []', 'keepPassword: false'));
    expect(store.passwordOf('ann')).toBeNull();
  });
});

describe('an edited file', () => {
  const both = withAnn({ a: [WIDE], b: [OTHER] });
  const roles = 'roles: { a: { permissions: [{ key: b, access: readwrite }] } }';

  test('narrows its roles and users without --prune', async () => {
    await store.load(both);
    expect((await apply(textOf(withAnn({ a: [NARROW] })))).code).toBe(0);
    await expectStore(withAnn({ a: [NARROW] }));
  });

  test.each([
    [`${roles}\nusers: {}`, [], 'omits: ann. To delete them, add --prune'],
    [roles, [], 'omits: ann'],
    ['users:', [], 'omits: ann'],
    ['users:', ['--prune'], 'write "users: {}"'],
    ['authentication: true', ['--prune'], 'write "users: {}"'],
    [`${roles}\nusers: { ann: { roles: [b], keepPassword: true } }`, [], '"b" is not declared'],
    ['users: { ann: { roles: [a] } }', [], 'has a password'],
    ['users: { ann: { roles: [a] } }', ['--prune'], 'has a password'],
    ['users: { root: { keepPassword: false } }', ['--prune'], 'cannot be removed'],
    [`${roles.replace('key: b', 'key: b\u00a0')}\nusers: {}`, ['--prune'], 'U+00A0'],
  ])('%j with %j changes nothing, and prints the choices', async (text, flags, problem) => {
    await store.load(both);
    const err = expect.stringContaining(problem);
    expect(await apply(text, flags)).toMatchObject({ code: 3, writes: 0, err });
  });

  test.each([
    ['users: {}', ['--prune=false']],
    ['keys: { k: v }', []],
    ['quotas: {}', ['--prune']],
  ])('%j with %j keeps other users', async (text, flags) => {
    await store.load(both);
    expect((await apply(text, flags)).code).toBe(0);
    expect(store.passwordOf('ann')).toBe('old');
  });

  test('must state that authentication stays disabled', async () => {
    await store.load(EMPTY);
    const err = expect.stringContaining('protect nothing');
    expect(await apply('users: { ann: }')).toMatchObject({ code: 3, writes: 0, err });
    expect((await apply('authentication: false\nusers: { ann: }')).code).toBe(0);
  });
});

test.each([
  ['passwordFile: new', 'new'],
  ['keepPassword: false', null],
  ['keepPassword: true', 'old'],
  ['', 'old'],
])('without authentication, "%s" leaves the password %s for later', async (field, password) => {
  await store.load({ ...withAnn({}), authentication: false });
  const text = `authentication: false\nusers: { ann: { ${field} } }`;
  expect(await apply(text)).toMatchObject({ code: 0, err: '' });
  await ctl(['auth', 'enable']);
  await expectStore({ ...ONLY_ROOT, users: { ...ONLY_ROOT.users, ann: { roles: [], password } } });
});

test('the advice works if a run fails before it has enabled authentication', async () => {
  await store.load(EMPTY);
  const text = 'authentication: true\nusers: { ann: {}, root: { passwordFile: old } }';
  afterWrite = interruptAt(3);
  expect((await apply(text)).err).toContain(
    '"keepPassword: false" to these users in the file: ann.',
  );
  afterWrite = () => undefined;
  expect((await apply(text.replace('{}', '{ keepPassword: false }'))).code).toBe(0);
});

test('keys are created under a rate limit, in few requests', async () => {
  await store.load({ ...EMPTY, quotas: { 'q/': { writesPerSecond: 3 } } });
  const keys = Object.fromEntries(Array.from({ length: 250 }, (_, i) => [`q/${i}`, 'v']));
  expect(await apply(textOf({ keys }))).toMatchObject({ code: 0, writes: 4 });
  expect((await store.data()).keys).toEqual(keys);
});

test('a value that the server rejects does not leave the store open', async () => {
  await store.load(EMPTY);
  const result = await apply(textOf({ ...ONLY_ROOT, keys: { big: 'x'.repeat(1_800_000) } }));
  expect(result.err).toMatch(/\+ key big.*too large/);
  expect(store.auth.enabled).toBe(true);
});

test('the command fails if another client has created one of its users differently', async () => {
  await store.load(ONLY_ROOT);
  afterWrite = () => {
    afterWrite = () => undefined;
    return ctl(['user', 'add', 'ann:old']);
  };
  const result = await apply('roles: { team: }\nusers: { ann: { passwordFile: new } }');
  expect(result).toMatchObject({ code: 1, err: expect.stringContaining('~ user ann: password') });
});

describe.each([
  ['a new cluster', EMPTY, 1],
  ['--root-password-file', ONLY_ROOT, 4],
])('--initial, with %s', (_, fresh, revision) => {
  const file: Model = {
    ...ONLY_ROOT,
    roles: { team: [{ key: 'b', end: '', type: 0 }] },
    users: { ...ONLY_ROOT.users, ann: { roles: ['team'], password: 'new' } },
    keys: { k: 'v' },
  };
  const boot = () => apply(textOf(file), ['--initial']);
  beforeEach(() => store.load(fresh, revision));

  test('continues after an interruption at any step', async () => {
    const steps = (await boot()).writes;
    await expectStore(file);
    for (let step = 1; step <= steps; step++) {
      await store.load(fresh, revision);
      afterWrite = interruptAt(step);
      await boot();
      afterWrite = () => undefined;
      expect((await boot()).code).toBe(0);
      await expectStore(file);
      expect(store.auth.roleNames).toEqual(['root', 'team']);
    }
  });

  test.each([[['--initial']], [[]]])('does not undo a change after apply %j', async (flags) => {
    await apply(textOf(file), flags);
    await ctl(['user', 'delete', 'ann']);
    await ctl(['role', 'delete', 'team']);
    expect(await boot()).toMatchObject({
      code: 0,
      writes: 0,
      out: expect.stringMatching(/^skipped/),
    });
  });

  test('stops if a newer file is applied while it runs', async () => {
    afterWrite = () => {
      afterWrite = () => undefined;
      return apply('roles: {}\nusers: {}', ['--prune']);
    };
    await boot();
    await boot();
    expect(store.auth.user('ann')).toBeNull();
  });
});

describe('--initial, if a role has existed before', () => {
  const file = withAnn({ team: [NARROW] });
  const problem = expect.stringMatching(/authentication is disabled.*`conclavectl apply \S+`/);

  test('fails until the printed command has enabled authentication', async () => {
    await store.load(EMPTY, 3);
    const result = await apply(textOf(file), ['--initial']);
    expect(result).toMatchObject({ code: 1, writes: 0, out: '', err: problem });
    await ctl(/`conclavectl (.*)`/.exec(result.err)![1]!.split(' '));
    await expectStore(file);
    expect(await apply(textOf(file), ['--initial'])).toMatchObject({ code: 0, writes: 0, err: '' });
  });

  test.each([
    ['users: { ann: { passwordFile: deleted } }', 0, EMPTY, 'does not have: ann'],
    ['authentication: ture', 1, EMPTY, 'is invalid'],
    ['authentication: ture', 0, ONLY_ROOT, 'Warning: cannot check'],
  ])('with %s, exits with code %i', async (text, code, before, message) => {
    await store.load(before);
    const err = expect.stringContaining(message);
    expect(await apply(text, ['--initial'])).toMatchObject({ code, writes: 0, err });
  });

  test("Compose's service reports the reason, at its start and later", async () => {
    await store.load(EMPTY, 3);
    const name = join(directory, 'access.yml');
    const problems: string[] = [];
    const service = nativeCommand([], async (context) => {
      problems.push(await applyInitialAccess(context, name, store.url));
      problems.push(await checkInitialAccess(context.endpoints, name));
    });
    const [out, args] = [new CapturedOutput(), ['--endpoints', store.url]];
    for (const authentication of [true, false]) {
      writeFileSync(name, textOf({ authentication }));
      await service({
        args,
        path: [],
        commands: [],
        program: 'conclavectl',
        environment: {},
        out,
        err: out,
      });
    }
    expect(problems).toEqual([problem, problem, '', '']);
    expect(problems[0]).toContain('in the file. Hint: ');
  });
});
