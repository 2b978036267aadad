import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestDiscoveryServer } from '../testing/test-server.js';

const T = '/0123456789abcdef';
const KEY = `/_etcd/registry${T}`;

describe('a discovery service', () => {
  let server: TestDiscoveryServer;

  beforeEach(async () => {
    server = await TestDiscoveryServer.start();
  });

  afterEach(() => server.stop());

  const createToken = (size = 3): Promise<unknown> =>
    server.request('PUT', `${T}/_config/size`, `value=${size}`);
  const join = (
    id: string,
    value = `n${id}=http://h${id}:1`,
  ): ReturnType<TestDiscoveryServer['request']> => {
    return server.request(
      'PUT',
      `${T}/${id}?prevExist=false`,
      new URLSearchParams({ value }).toString(),
    );
  };

  test('/new returns the URL of a new token as text', async () => {
    const response = await server.request('GET', '/new?size=5');
    expect(response.status).toBe(200);
    expect(response.body).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/[0-9a-f]{32}$/);
    const path = new URL(response.body).pathname;
    const { node } = JSON.parse((await server.request('GET', `${path}/_config/size`)).body);
    expect(node.value).toBe('5');
    expect((await server.request('POST', '/new')).status).toBe(200);
  });

  test.each([
    [{ host: 'localhost:18087' }, 'http://localhost:18087'],
    [{ host: 'd.example', 'x-forwarded-proto': 'https' }, 'https://d.example'],
    [{ host: 'not a host' }, null],
  ])('/new returns a URL that works for a caller with the headers %j', async (headers, origin) => {
    const { body } = await server.request('GET', '/new', '', undefined, headers);
    expect(new URL(body).origin).toBe(origin ?? server.url);
  });

  test.each([
    ['/new?size=x', 400, 'strconv.Atoi: parsing "x": invalid syntax\n'],
    ['/new?size=0', 400, 'size must be between 1 and 64\n'],
    ['/new?size=65', 400, 'size must be between 1 and 64\n'],
    ['/nothing', 404, '404 page not found\n'],
    ['/health', 200, 'OK'],
    ['/healthz', 200, 'OK'],
    ['/metrics', 200, 'metric 1\n'],
    ['/%zz', 400, 'the path has invalid percent-encoding\n'],
  ])('GET %s returns %i', async (path, status, body) => {
    expect(await server.request('GET', path)).toMatchObject({ status, body });
  });

  test('registers with a v2 create, and hides _config in the listing', async () => {
    await createToken();
    const created = await join('a1');
    expect(created.status).toBe(201);
    expect(created.headers['x-etcd-index']).toBe('3');
    const node = { key: `${KEY}/a1`, value: 'na1=http://ha1:1', modifiedIndex: 3, createdIndex: 3 };
    expect(created.body).toBe(`${JSON.stringify({ action: 'create', node })}\n`);
    const listed = await server.request('GET', `${T}?quorum=false&recursive=false&sorted=false`);
    const directory = { key: KEY, dir: true, nodes: [node], modifiedIndex: 2, createdIndex: 2 };
    expect(listed.body).toBe(`${JSON.stringify({ action: 'get', node: directory })}\n`);
    expect((await server.request('GET', `/v2/keys${KEY}/a1`)).body).toContain('"action":"get"');
  });

  test.each([
    ['GET', `${T}x`, '', 404, 100, 'Key not found', `${KEY}x`],
    ['GET', `${T}/ff`, '', 404, 100, 'Key not found', `${KEY}/ff`],
    ['PUT', `${T}/a1?prevExist=false`, 'value=x', 412, 105, 'Key already exists', `${KEY}/a1`],
    ['PUT', `${T}/ff?prevExist=true`, 'value=x', 404, 100, 'Key not found', `${KEY}/ff`],
    ['PUT', `${T}x/ff?prevExist=false`, 'value=x', 404, 100, 'Key not found', `${KEY}x`],
    ['PUT', `${T}/_config/size`, 'value=4', 412, 105, 'Key already exists', `${KEY}/_config/size`],
    [
      'PUT',
      `${T}y/_config/size`,
      'value=no',
      400,
      209,
      'Invalid field',
      'size must be an integer between 1',
    ],
    [
      'GET',
      `${T}?recursive=perhaps`,
      '',
      400,
      209,
      'Invalid field',
      'invalid value for "recursive"',
    ],
    ['GET', `${T}?wait=true&waitIndex=x`, '', 400, 203, 'The given index', '"waitIndex"'],
    ['PUT', `${T}/ff?wait=true`, 'value=x', 400, 209, 'Invalid field', '"wait" can only be used'],
    ['DELETE', T, '', 403, 102, 'Not a file', KEY],
    ['DELETE', `${T}/_config/size`, '', 400, 107, 'Root is read only', 'size'],
  ])('%s %s %s returns %i', async (method, path, form, status, code, message, cause) => {
    await createToken();
    await join('a1');
    const response = await server.request(method, path, form);
    expect(response.status).toBe(status);
    const error = JSON.parse(response.body);
    expect(error.errorCode).toBe(code);
    expect(error.message).toContain(message);
    expect(error.cause).toContain(cause);
    expect(response.headers['x-etcd-index']).toBe(String(error.index));
  });

  test('completes a wait with the next registration, or immediately with an existing one', async () => {
    await createToken();
    let isBegun = false;
    const path = `${T}?recursive=true&wait=true&waitIndex=3`;
    const begun = new Promise<void>((resolve) => {
      void server
        .request('GET', path, '', () => {
          isBegun = true;
          resolve();
        })
        .then((response) => bodies.push(response.body));
    });
    const bodies: string[] = [];
    await begun;
    expect(isBegun).toBe(true);
    expect(server.http.waitingCount).toBe(1);
    await join('a1');
    await join('a2');
    const again = await server.request('GET', path);
    expect(bodies).toEqual([again.body]);
    expect(JSON.parse(again.body)).toMatchObject({ action: 'create', node: { createdIndex: 3 } });
    const own = await server.request('GET', `${T}/a2?recursive=false&wait=true&waitIndex=4`);
    expect(JSON.parse(own.body).node.key).toBe(`${KEY}/a2`);
    expect(server.http.waitingCount).toBe(0);
  });

  test('ends a wait without an event when a member is removed', async () => {
    await createToken();
    await join('a1');
    const path = `${T}?recursive=true&wait=true&waitIndex=4`;
    let begun: () => void = () => {};
    const isBegun = new Promise<void>((resolve) => (begun = resolve));
    const waiting = server.request('GET', path, '', begun);
    await isBegun;
    expect((await server.request('DELETE', `${T}/a1`)).status).toBe(200);
    expect(await waiting).toMatchObject({ status: 200, body: '' });
    expect((await server.request('GET', path)).status).toBe(503);
    const now = await server.request('GET', T);
    expect(JSON.parse(now.body).node.nodes).toBeUndefined();
  });

  test('ends waits without an event on shutdown', async () => {
    await createToken();
    let begun: () => void = () => {};
    const isBegun = new Promise<void>((resolve) => (begun = resolve));
    const waiting = server.request('GET', `${T}?recursive=true&wait=true`, '', begun);
    await isBegun;
    server.http.close();
    expect(await waiting).toMatchObject({ status: 200, body: '' });
  });

  test('creates, returns and deletes clusters through the JSON API', async () => {
    const created = await server.request('POST', '/v1/clusters', '{"size":2,"token":"my-cluster"}');
    expect(created.status).toBe(201);
    expect(JSON.parse(created.body)).toMatchObject({
      url: `${server.url}/my-cluster`,
      size: 2,
      isComplete: false,
      initialCluster: null,
    });
    for (const id of ['1', '2', '3']) {
      await server.request('PUT', `/my-cluster/${id}`, `value=n${id}=http://h${id}:1`);
    }
    const shown = JSON.parse((await server.request('GET', '/v1/clusters/my-cluster')).body);
    expect(shown).toMatchObject({
      isComplete: true,
      registered: 3,
      initialCluster: 'n1=http://h1:1,n2=http://h2:1',
    });
    const founders = shown.members.map((m: { isFounder: boolean }) => m.isFounder);
    expect(founders).toEqual([true, true, false]);
    expect((await server.request('DELETE', '/v1/clusters/my-cluster/members/3')).status).toBe(204);
    expect((await server.request('DELETE', '/v1/clusters/my-cluster')).status).toBe(204);
    expect((await server.request('GET', '/v1/clusters/my-cluster')).status).toBe(404);
  });

  test.each([
    ['POST', '/v1/clusters', '{"size":0}', 400, 'bad-size'],
    ['POST', '/v1/clusters', '{"size":1.5}', 400, 'bad-size'],
    ['POST', '/v1/clusters', '{', 400, 'bad-request'],
    ['POST', '/v1/clusters', '{"token":"a/b"}', 400, 'bad-token'],
    ['GET', '/v1/clusters', '', 405, 'method-not-allowed'],
    ['GET', '/v1/clusters/short', '', 400, 'bad-token'],
    ['GET', '/v1/other', '', 404, 'not-found'],
    ['DELETE', '/v1/clusters/no-such-token', '', 404, 'no-token'],
  ])('%s %s %s returns %i', async (method, path, form, status, code) => {
    const response = await server.request(method, path, form);
    expect(response.status).toBe(status);
    expect(JSON.parse(response.body).error.code).toBe(code);
  });

  test('streams an event for each change and for the deletion', async () => {
    await createToken(1);
    let begun: () => void = () => {};
    const isBegun = new Promise<void>((resolve) => (begun = resolve));
    const events = server.request('GET', `/v1/clusters${T}/events`, '', begun);
    await isBegun;
    await join('a1', 'n1=http://h:1');
    await server.request('DELETE', `/v1/clusters${T}`);
    const { body, headers } = await events;
    expect(headers['content-type']).toBe('text/event-stream');
    expect(body.match(/^event: \w+$/gm)?.at(-1)).toBe('event: gone');
    expect(body).toContain('"isComplete":true');
  });
});

test('serves the page and its assets at both paths, with a restrictive CSP', async () => {
  const pagesFolder = mkdtempSync(join(tmpdir(), 'conclave-pages-'));
  writeFileSync(join(pagesFolder, 'discovery.html'), '<p>page</p>');
  writeFileSync(join(pagesFolder, 'discovery-ABCDEFGH.js'), 'script');
  const server = await TestDiscoveryServer.start({ pagesFolder });
  for (const path of ['/', `/ui${T}`, `/ui${T}/`]) {
    const page = await server.request('GET', path);
    expect(page).toMatchObject({ status: 200, body: '<p>page</p>' });
    expect(page.headers['content-security-policy']).toContain("default-src 'none'");
    const part = new URL('./discovery-ABCDEFGH.js', `${server.url}${path}`).pathname;
    expect(await server.request('GET', part)).toMatchObject({ status: 200, body: 'script' });
  }
  expect((await server.request('POST', '/')).status).toBe(405);
  expect((await server.request('GET', '/other.js')).status).toBe(404);
  await server.stop();
  rmSync(pagesFolder, { recursive: true });
});

describe('limits', () => {
  test('rejects an oversized body or value, and too many waits', async () => {
    const server = await TestDiscoveryServer.start({
      bodyBytesMax: 600,
      valueBytesMax: 100,
      waitingMax: 1,
    });
    await server.request('PUT', `${T}/_config/size`, 'value=3');
    expect((await server.request('PUT', `${T}/a1`, `value=${'x'.repeat(700)}`)).status).toBe(413);
    const large = await server.request('PUT', `${T}/a1`, `value=${'x'.repeat(101)}`);
    expect(JSON.parse(large.body)).toMatchObject({ errorCode: 209 });
    let begun: () => void = () => {};
    const isBegun = new Promise<void>((resolve) => (begun = resolve));
    const waiting = server.request('GET', `${T}?recursive=true&wait=true`, '', begun);
    await isBegun;
    expect((await server.request('GET', `${T}?recursive=true&wait=true`)).status).toBe(503);
    expect((await server.request('GET', `/v1/clusters${T}/events`)).status).toBe(503);
    server.http.close();
    await waiting;
    await server.stop();
  });

  test('ends a wait with an empty body after the timeout', async () => {
    const server = await TestDiscoveryServer.start({ waitMs: 20 });
    await server.request('PUT', `${T}/_config/size`, 'value=3');
    const response = await server.request('GET', `${T}?recursive=true&wait=true&waitIndex=9`);
    expect(response).toMatchObject({ status: 200, body: '' });
    expect(response.headers['x-etcd-index']).toBe('2');
    await server.stop();
  });

  test('rate-limits an address with 503 on v2 routes and 429 elsewhere', async () => {
    const server = await TestDiscoveryServer.start({ requestsPerSecond: 1 });
    for (let i = 0; i < 4; i++) await server.request('GET', '/version');
    expect((await server.request('GET', T)).status).toBe(503);
    expect((await server.request('GET', '/new')).status).toBe(429);
    expect((await server.request('GET', '/health')).status).toBe(200);
    await server.stop();
  });

  test('rate-limits token creation separately', async () => {
    const server = await TestDiscoveryServer.start({ tokensPerMinute: 2 });
    const status = async (method: string, path: string, form = ''): Promise<number> => {
      return (await server.request(method, path, form)).status;
    };
    expect(await status('GET', '/new')).toBe(200);
    expect(await status('POST', '/v1/clusters', '{"size":3}')).toBe(201);
    expect(await status('GET', '/new')).toBe(429);
    expect(await status('POST', '/v1/clusters', '{"size":3}')).toBe(429);
    expect(await status('PUT', `${T}/_config/size`, 'value=3')).toBe(503);
    await server.stop();
  });
});
