/** The commands that an operator needs in an overload, against a member whose queues reject everything. */
import { NO_PROBE } from '@conclave/base';
import { RequestScheduler } from '@conclave/overload';
import { MemoryMember } from '../../../libs/client/sdk/src/testing/memory-member.js';
import { ClientEndpoints } from '../../../libs/core/transport/client-endpoints/src/client-endpoints.js';
import { StubMember } from '../../../libs/core/transport/client-endpoints/src/testing/stub-member.js';
import { dispatch } from './dispatch.js';
import { CapturedOutput } from './testing/cli.js';

let memory: MemoryMember;
let endpoints: ClientEndpoints;
let port = 0;
let rejected = 0;

beforeAll(async () => {
  memory = await MemoryMember.start();
  const { member } = memory;
  const metrics = [
    'etcd_server_id{server_id="1"} 1',
    'conclave_overloaded{type="get"} 1',
    'conclave_overloaded_client_ratio{client="10.0.0.7",gateway="",type="get"} 1',
  ];
  const ports = { handler: member.api, view: new StubMember(), probe: NO_PROBE };
  endpoints = new ClientEndpoints({}, { ...ports, exposition: () => metrics.join('\n') }, []);
  ({ port } = await endpoints.listen('http://127.0.0.1:0'));
  Object.assign(member.replica.machine.members[0] ?? {}, {
    clientURLs: [`http://127.0.0.1:${port}`],
  });
  jest
    .spyOn(RequestScheduler.prototype, 'submit')
    .mockImplementation((request, runner, _, nowMs) => {
      // Connections and their input have queues of the same class.
      if ('task' in request) return runner.start(request, nowMs);
      rejected++;
      runner.reject(request);
    });
});

afterAll(async () => {
  jest.restoreAllMocks();
  await new Promise<void>((resolve) => endpoints.shutdown(0, resolve));
  await memory.stop();
});

async function run(line: string): Promise<{ code: number; text: string; rejected: number }> {
  const out = new CapturedOutput();
  const environment = { CONCLAVECTL_ENDPOINTS: `127.0.0.1:${port}` };
  rejected = 0;
  const code = await dispatch({
    args: line.split(' '),
    program: 'conclavectl',
    environment,
    out,
    err: out,
  });
  return { code, text: out.captured, rejected };
}

test('doctor names the client, and sends nothing that is queued', async () => {
  expect(await run('get a')).toMatchObject({ code: 1, rejected: 1 });
  expect(await run('doctor -w json')).toMatchObject({
    text: expect.stringContaining('the busiest client is 10.0.0.7'),
    rejected: 0,
  });
});

test('top and the commands that stop a client are not queued', async () => {
  for (const line of [
    'top --interval 500ms',
    'user add app --no-password',
    'role add app',
    'user grant-role app app',
    'role grant-permission app read a',
    'role revoke-permission app a',
    'user revoke-role app app',
    'user delete app',
    'quota set app/ --priority low',
  ])
    expect([line, await run(line)]).toEqual([
      line,
      { code: 0, text: expect.any(String), rejected: 0 },
    ]);
});
