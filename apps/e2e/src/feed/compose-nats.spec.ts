/** Starts NATS as docker-compose.yml does, with tokens of every form. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess } from '../testing/process.js';

const DEPLOY = join(REPO_ROOT, 'deploy/nats');

describe('NATS from the Compose file', () => {
  let directory = '';
  let port = 0;
  let started: TestProcess | null = null;

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'conclave-nats-token-'));
    [port = 0] = await freePorts(1);
  });

  afterEach(async () => {
    await started?.stop('SIGKILL');
  });

  /** Starts NATS with the given secret file and the authorization part of the configuration. */
  function start(secret: string): TestProcess {
    const conf = readFileSync(join(DEPLOY, 'nats.conf'), 'utf8');
    const authorization = /^authorization.*$/m.exec(conf)?.[0] ?? '';
    expect(authorization).toContain('$NATS_TOKEN');
    const [file, config] = [join(directory, 'token'), join(directory, 'nats.conf')];
    writeFileSync(file, secret);
    writeFileSync(config, `listen: 127.0.0.1:${port}\n${authorization}\n`);
    started = new TestProcess('sh', [join(DEPLOY, 'start.sh'), file, config]);
    return started;
  }

  const answers = async (token: string): Promise<string> => {
    const nc = await connect({
      servers: `127.0.0.1:${port}`,
      token,
      waitOnFirstConnect: true,
      reconnectTimeWait: 50,
    });
    await nc.flush();
    await nc.close();
    return 'welcome';
  };

  it.each([
    ['change-me'],
    ['0123456789'],
    ['12e5'],
    ['10k'],
    ['true'],
    ['2024-01-01T00:00:00Z'],
    ['-9f'],
    ['a#b//c;d,e'],
    ['{[("=+/'],
    ['$HOME `id` $(id)'],
    ["it's"],
    ['back\\slash \\x41'],
    ['user:password'],
    ['Zürich'],
  ])('accepts the token %s', async (token) => {
    const server = start(`${token}\r\n`);
    const ended = server.ended.then(() => server.output);
    expect(await Promise.race([answers(token), ended])).toBe('welcome');
  });

  it('exits when the token changes, so that it is restarted with the new one', async () => {
    const server = start('old');
    expect(await answers('old')).toBe('welcome');
    writeFileSync(join(directory, 'token'), 'new');
    await server.ended;
    expect(server.output).toContain('Server Exiting');
  });

  it('rejects an empty secret file instead of disabling authentication', async () => {
    const server = start('\n');
    expect(await server.ended).toMatchObject({ code: 1 });
    expect(server.output).toContain('contains no token');
  });
});
