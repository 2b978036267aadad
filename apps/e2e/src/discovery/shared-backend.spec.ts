/**
 * Two discovery services on one etcd backend act as one registry, including during races, backend
 * outages and token expiry.
 */
import { writeFileSync } from 'node:fs';
import { type AddressInfo, type Server, type Socket, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { etcdctl } from '../testing/cluster/cluster.js';
import { DiscoveryEnvironment, http } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { healthy, httpGet, until } from '../testing/process.js';
import { ReferenceEtcd } from '../testing/etcd/reference-etcd.js';

const SIZE = '_config/size';

/**
 * Starts a long poll and waits until the service has registered it, because it sees only later
 * events.
 */
async function waitAt(url: string): Promise<{ readonly response: ReturnType<typeof http> }> {
  const response = http('GET', `${url}?recursive=true&wait=true`);
  const metrics = new URL('/metrics', url).href;
  await until('the long poll is registered', async () =>
    /^conclave_discovery_waiting [1-9]/m.test((await httpGet(metrics)).body),
  );
  return { response };
}

/** A local TCP proxy whose connections can be cut. */
class BreakableProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(target: number) {
    this.#server = createServer((socket) => {
      const on = connect(target, '127.0.0.1');
      for (const end of [socket, on]) {
        this.#sockets.add(end);
        end.on('error', () => {}).on('close', () => this.#sockets.delete(end));
      }
      socket.pipe(on).pipe(socket);
    });
  }

  static async to(target: number): Promise<BreakableProxy> {
    const wire = new BreakableProxy(target);
    await new Promise<void>((resolve) => wire.#server.listen(0, '127.0.0.1', resolve));
    return wire;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.cut();
    this.#server.close();
  }
}

describe('two services on one backend', () => {
  let environment: DiscoveryEnvironment;
  let backend: ReferenceEtcd;
  let one = '';
  let two = '';

  beforeAll(async () => {
    environment = new DiscoveryEnvironment();
    backend = await ReferenceEtcd.start();
    const [a = 0, b = 0] = await freePorts(2);
    one = `http://127.0.0.1:${a}`;
    two = `http://127.0.0.1:${b}`;
    const flags = ['--backend', `http://${backend.endpoint}`, '--token-ttl', '1h'];
    await environment.startDiscovery(a, flags);
    await environment.startDiscovery(b, flags);
  });

  afterAll(async () => {
    await environment.stop();
    await backend.stop();
  });

  // The tests that expect an empty backend come first, and the one that enables authentication last.
  it('concurrent registrations of one ID, or creations of one token, have one winner', async () => {
    const make = (base: string): ReturnType<typeof http> =>
      http('PUT', `${base}/race-for-it/${SIZE}`, 'value=5');
    const made = await Promise.all([make(one), make(two), make(one), make(two)]);
    expect(made.map((m) => m.status).sort()).toEqual([201, 412, 412, 412]);
    const join = (base: string, id: number): ReturnType<typeof http> =>
      http('PUT', `${base}/race-for-it/${id}?prevExist=false`, `value=n${id}=http://h:${id}`);
    for (let id = 1; id <= 5; id++) {
      const joined = await Promise.all([join(one, id), join(two, id), join(one, id)]);
      expect(joined.map((m) => m.status).sort()).toEqual([201, 412, 412]);
    }
    expect((await http('GET', `${one}/race-for-it`)).body).toBe(
      (await http('GET', `${two}/race-for-it`)).body,
    );
    expect((await http('DELETE', `${one}/race-for-it/3`)).status).toBe(200);
    expect((await http('GET', `${two}/race-for-it/3`)).status).toBe(404);
    expect((await http('DELETE', `${two}/v1/clusters/race-for-it`)).status).toBe(204);
    const left = await etcdctl(backend.endpoint, ['get', '--prefix', '/_etcd', '--keys-only']);
    expect(left.stdout.trim()).toBe('');
    expect((await etcdctl(backend.endpoint, ['lease', 'list'])).stdout).not.toMatch(/[0-9a-f]{16}/);
  });

  it('a JWT that a user change invalidated is renewed, also for the watch', async () => {
    const secret = join(environment.directory, 'secret');
    writeFileSync(secret, 'of-the-test');
    const jwt = ['--auth-token', `jwt,sign-method=HS256,priv-key=${secret}`];
    const guarded = await ReferenceEtcd.start(jwt);
    const wire = await BreakableProxy.to(Number(guarded.endpoint.split(':')[1]));
    try {
      const as = (...args: string[]): ReturnType<typeof etcdctl> =>
        etcdctl(guarded.endpoint, ['--user', 'root:secret', ...args]);
      await etcdctl(guarded.endpoint, ['user', 'add', 'root:secret']);
      await etcdctl(guarded.endpoint, ['user', 'grant-role', 'root', 'root']);
      expect((await etcdctl(guarded.endpoint, ['auth', 'enable'])).code).toBe(0);
      const [port = 0] = await freePorts(1);
      const flags = ['--backend', wire.url, '--backend-user', 'root:secret'];
      const service = await environment.startDiscovery(port, [...flags, '--log-level', 'debug']);
      await until('it watches', () => service.output.includes('watching the backend'));
      const url = (await httpGet(`http://127.0.0.1:${port}/new?size=3`)).body;
      expect((await as('user', 'add', 'another:secret')).code).toBe(0);
      expect((await http('PUT', `${url}/1`, 'value=n=http://h:1')).status).toBe(201);
      expect((await as('user', 'delete', 'another')).code).toBe(0);
      wire.cut();
      const waiting = await waitAt(url);
      const row = `/_etcd/registry${new URL(url).pathname}/members/2`;
      expect((await as('put', row, 'm=http://h:2')).code).toBe(0);
      expect((await waiting.response).body).toContain('m=http://h:2');
    } finally {
      wire.close();
      await guarded.stop();
    }
  });

  it('a token and all of its entries expire with its lease', async () => {
    const [port = 0] = await freePorts(1);
    await environment.startDiscovery(port, ['--backend', backend.endpoint, '--token-ttl', '8s']);
    const path = new URL((await httpGet(`http://127.0.0.1:${port}/new?size=3`)).body).pathname;
    expect((await http('PUT', `${two}${path}/1`, 'value=n=http://h:1')).status).toBe(201);
    const isGone = async (): Promise<boolean> => (await httpGet(`${two}${path}`)).status === 404;
    await until('the token is gone', isGone);
    const left = await etcdctl(backend.endpoint, ['get', '--prefix', '/_etcd', '--keys-only']);
    expect(left.stdout.trim()).toBe('');
  });

  it('an etcd cluster forms with each member using a different service', async () => {
    const path = new URL((await httpGet(`${two}/new?size=2`)).body).pathname;
    // The URL salts the member IDs, so all members of a cluster must use the same one. Both
    // services return the same content.
    const flags = ['--discovery', `${one}${path}`];
    const first = await environment.startMember('etcd', 'n1', flags);
    await until('the other service sees the first', async () => {
      return (await httpGet(`${two}${path}`)).body.includes('n1=');
    });
    const waiting = await waitAt(`${two}${path}`);
    const second = await environment.startMember('etcd', 'n2', flags);
    expect((await waiting.response).body).toContain('n2=');
    await healthy([first, second]);
    await Promise.all([first, second].map(({ process }) => process.stop()));
  });

  it('a service is ready once its backend responds, and reports the reason until then', async () => {
    backend.process.kill('SIGSTOP');
    const [port = 0] = await freePorts(1);
    const starting = environment.startDiscovery(port, ['--backend', backend.endpoint]);
    await until('it serves', async () => {
      return (await http('GET', `http://127.0.0.1:${port}/healthz`)).status === 503;
    });
    backend.process.kill('SIGCONT');
    const service = await starting;
    const ready = 'ready to serve client requests';
    await until('it is ready', () => service.output.includes(ready));
    expect(service.output.split(ready)[0]).toContain('registry is unavailable');
  });

  it('while the backend is stalled, responses request a retry and nothing is lost', async () => {
    const path = new URL((await httpGet(`${two}/new?size=3`)).body).pathname;
    backend.process.kill('SIGSTOP');
    expect((await http('GET', `${one}${path}`)).status).toBe(503);
    expect((await http('GET', `${one}/healthz`)).status).toBe(503);
    backend.process.kill('SIGCONT');
    await until('it is back', async () => (await httpGet(`${one}/healthz`)).status === 200);
    const waiting = await waitAt(`${one}${path}`);
    await until('a registration is taken', async () => {
      return (await http('PUT', `${two}${path}/1`, 'value=n=http://h:1')).status < 300;
    });
    expect((await waiting.response).body).toContain('http://h:1');
  });

  it('the service logs in to a backend that has authentication enabled', async () => {
    const as = (...args: string[]): ReturnType<typeof etcdctl> => etcdctl(backend.endpoint, args);
    await as('user', 'add', 'root:secret');
    await as('user', 'grant-role', 'root', 'root');
    expect((await as('auth', 'enable')).code).toBe(0);
    expect((await httpGet(`${one}/new`)).body).toBe('unable to generate token\n');
    const [port = 0] = await freePorts(1);
    const flags = ['--backend', backend.endpoint, '--backend-user', 'root:secret'];
    await environment.startDiscovery(port, flags);
    const url = (await httpGet(`http://127.0.0.1:${port}/new?size=3`)).body;
    expect((await http('PUT', `${url}/1?prevExist=false`, 'value=n=http://h:1')).status).toBe(201);
    const waiting = await waitAt(url);
    await until('the second is taken', async () => {
      return (await http('PUT', `${url}/2`, 'value=m=http://h:2')).status < 300;
    });
    expect((await waiting.response).body).toContain('m=http://h:2');
  });
});
