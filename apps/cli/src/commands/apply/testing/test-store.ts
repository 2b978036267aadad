/** A real member in the test's process, whose contents a test can replace and inspect. */
import { createHash } from 'node:crypto';
import { decodeUtf8, encodeUtf8, fromByteString, toByteString } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { TestMember } from '@conclave/test-server/member';
import { AuthService, EtcdError, KvService, QuotaService } from '@conclave/wire';
import { GrpcChannel } from '@conclave/grpc-client';
import { type Model, PASSWORDS, PROBES, USERS, accessLines } from './generated-case.js';

const ALL_KEYS = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };
const hashOf = (password: string): string => createHash('sha256').update(password).digest('hex');

export class TestStore {
  readonly url: string;
  readonly #member: TestMember;

  private constructor(member: TestMember, port: number) {
    this.#member = member;
    this.url = `http://127.0.0.1:${port}`;
  }

  static async start(): Promise<TestStore> {
    const member = await TestMember.start('http://127.0.0.1:0');
    return new TestStore(member, await member.listen());
  }

  stop(): Promise<void> {
    return this.#member.stop();
  }

  get auth(): TestMember['machine']['auth'] {
    return this.#member.machine.auth;
  }

  passwordOf(name: string): string | null {
    const hash = decodeUtf8(this.auth.user(name)?.password ?? new Uint8Array(0));
    return PASSWORDS.find((password) => hashOf(password) === hash) ?? null;
  }

  /** Installs the users and roles as a live migration from etcd does. */
  async load({ authentication, roles, users, quotas, keys }: Model, revision = 100): Promise<void> {
    this.auth.replace({ enabled: false, revision, users: [], roles: [] });
    await this.asUser('root', null, async (client) => {
      for (const { limits } of (await client.request(QuotaService.list, {})).quotas)
        await client.request(QuotaService.remove, { prefix: limits!.prefix });
      await client.request(KvService.deleteRange, ALL_KEYS);
      for (const [key, value] of Object.entries(keys))
        await client.request(KvService.put, {
          key: fromByteString(key),
          value: fromByteString(value),
        });
      for (const [
        prefix,
        { keys: maxKeys = 0, bytes: maxBytes = 0, writesPerSecond = 0 },
      ] of Object.entries(quotas))
        await client.request(QuotaService.set, {
          prefix: fromByteString(prefix),
          maxKeys,
          maxBytes,
          writesPerSecond,
        });
    });
    const error = this.auth.replace({
      enabled: authentication,
      revision,
      users: Object.entries(users).map(([name, user]) => ({
        name,
        roles: user.roles,
        noPassword: user.password === null,
        password: encodeUtf8(user.password === null ? '' : hashOf(user.password)),
      })),
      roles: Object.entries(roles).map(([name, grants]) => ({
        name,
        permissions: grants.map(({ key, end, type }) => ({
          key: fromByteString(key),
          rangeEnd: fromByteString(end),
          permType: type,
        })),
      })),
    });
    if (error !== null) throw new Error(error);
  }

  /** The permissions that the member enforces while authentication is enabled, in the form of `accessOf`. */
  access(): string[] {
    return this.auth.userNames
      .flatMap((name) =>
        accessLines(
          name,
          this.passwordOf(name),
          this.auth.user(name)!.roles.includes('root'),
          (action, key) => this.auth.userPermissions(name)![action].has(key),
        ),
      )
      .sort();
  }

  /** Like `access`, but logs in with every password and tries every action. It omits certificates. */
  async triedAccess(): Promise<string[]> {
    const lines: string[] = [];
    for (const [name, password] of USERS.flatMap((user) =>
      PASSWORDS.map((one) => [user, one] as const),
    )) {
      const attempt = (action: string, response: Promise<unknown>): Promise<boolean> =>
        response.then(
          () => lines.push(`${name} ${password} ${action}`) > 0,
          (error: Error) => {
            if (
              error.message === EtcdError.PERMISSION_DENIED ||
              error.message.includes('authentication failed')
            )
              return false;
            throw error;
          },
        );
      await this.asUser(name, password, async (client) => {
        if (!(await attempt('login', client.credentials()))) return;
        await Promise.all([
          attempt('admin', client.request(AuthService.userList, {})),
          ...PROBES.flatMap((key) => [
            attempt(`read ${key}`, client.request(KvService.range, { key: encodeUtf8(key) })),
            attempt(
              `write ${key}`,
              client.request(KvService.deleteRange, { key: encodeUtf8(key) }),
            ),
          ]),
        ]);
      });
    }
    return lines.sort();
  }

  data(): Promise<Pick<Model, 'keys' | 'quotas'>> {
    return this.asUser('root', this.passwordOf('root'), async (client) => {
      const { kvs } = await client.request(KvService.range, ALL_KEYS);
      const limits = (await client.request(QuotaService.list, {})).quotas.map((one) => one.limits!);
      return {
        keys: Object.fromEntries(
          kvs.map(({ key, value }) => [toByteString(key), toByteString(value)]),
        ),
        quotas: Object.fromEntries(
          limits.map(({ prefix, maxKeys, maxBytes, writesPerSecond }) => [
            toByteString(prefix),
            {
              ...(maxKeys > 0 && { keys: maxKeys }),
              ...(maxBytes > 0 && { bytes: maxBytes }),
              ...(writesPerSecond > 0 && { writesPerSecond }),
            },
          ]),
        ),
      };
    });
  }

  async asUser<T>(
    name: string,
    password: string | (() => string) | null,
    use: (client: Client) => Promise<T>,
  ): Promise<T> {
    const current = typeof password === 'string' ? () => password : password;
    const user = current && (() => ({ name, password: current() }));
    const client = new Client({
      endpoints: [this.url],
      dial: (url) => new GrpcChannel(url, {}),
      user,
      timeoutMs: 60_000,
    });
    return use(client).finally(() => client.close());
  }
}
