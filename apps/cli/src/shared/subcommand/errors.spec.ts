import { TestCli } from '../../testing/cli.js';

const cli = new TestCli();
beforeAll(() => cli.start());
afterAll(() => cli.stop());

test('a missing TLS file is reported like any other missing file', async () => {
  expect(await cli.run(['get', 'a', '--cacert', '/nowhere/ca'])).toMatchObject({
    code: 128,
    err: expect.stringContaining(
      'cannot open /nowhere/ca: no such file or directory; check the path',
    ),
  });
});
