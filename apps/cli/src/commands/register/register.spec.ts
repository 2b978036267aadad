import { TestCli } from '../../testing/cli.js';

const cli = new TestCli();
beforeAll(() => cli.start());
afterAll(() => cli.stop());

test.each([
  [['key'], 'requires KEY and VALUE'],
  [['key', '--', './server', '-v'], 'requires VALUE before --'],
  [['', 'value'], 'requires KEY and VALUE'],
  [['k', 'v', '--http='], '--http must be an http:// or https:// URL, got ""'],
  [['k', 'v', '--http=localhost:80'], '--http must be'],
  [['k', 'v', '--tcp=localhost'], '--tcp must be HOST:PORT'],
  [['k', 'v', '--tcp=localhost:65536'], '--tcp must be HOST:PORT'],
  [['k', 'v', '--ttl=0'], '--ttl must be'],
  [['k', 'v', '--failure-threshold=0'], '--failure-threshold must be'],
  [['k', 'v', '--interval=0s'], '--interval must be'],
  [['k', 'v', '--check-timeout=5'], '--check-timeout must be'],
])('rejects %j before it connects', async (args, message) => {
  const { code, err } = await cli.run(['register', ...args]);
  expect([code, cli.connections]).toEqual([2, 0]);
  expect(err).toContain(message);
});
