/** Standard HTTP clients with their defaults. CI runs this file on every supported Node.js version. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLIENT_PYTHON } from '../testing/client-tools.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { run } from '../testing/process.js';

/** Java offers an upgrade to h2c with every request. */
const JAVA = `import java.net.URI; import java.net.http.*;
class Put {
  public static void main(String[] urls) throws Exception {
    var client = HttpClient.newHttpClient();
    for (var url : urls) for (int i = 0; i < 20; i++) {
      var value = "x".repeat(i * 10000);
      var key = HttpRequest.newBuilder(URI.create(url + "/api/keys/java"));
      client.send(key.PUT(HttpRequest.BodyPublishers.ofString(value)).build(), HttpResponse.BodyHandlers.discarding());
      if (!client.send(key.GET().build(), HttpResponse.BodyHandlers.ofString()).body().equals(value)) System.exit(1);
    }
  }
}`;
const PYTHON = `import conclave
client = conclave.Client()
client.put("/py/../a", "Zürich\\x85", ttl=60)
assert next(client.follow("/py/")) == {"/py/../a": "Zürich\\x85"}`;

let cluster: TestCluster;
beforeAll(async () => (cluster = await TestCluster.start({ members: 1, gateways: 1 })));
afterAll(() => cluster?.stop());

test('Java, curl and Python write and read at a member and a gateway', async () => {
  const servers = [...cluster.members, ...cluster.gateways];
  const source = join(cluster.directory, 'Put.java');
  writeFileSync(source, JAVA);
  const java = ['-XX:TieredStopAtLevel=1', source, ...servers.map(({ clientUrl }) => clientUrl)];
  expect(await run('java', java, { timeoutMs: 100_000 })).toMatchObject({ code: 0 });
  for (const { clientUrl, process } of servers) {
    const env = {
      ENDPOINTS: clientUrl,
      PYTHONPATH: join(REPO_ROOT, 'libs/client/python'),
      no_proxy: '127.0.0.1',
    };
    expect(await run(CLIENT_PYTHON, ['-c', PYTHON], { env })).toMatchObject({ code: 0 });
    for (const version of ['--http1.0', '--http2', '--http2-prior-knowledge']) {
      const curl = (...args: string[]) => run('curl', ['-sSf', version, ...args], { env });
      await curl('-d', `{"key":"aw==","value":"${btoa(version)}"}`, `${clientUrl}/v3/kv/put`);
      expect((await curl(`${clientUrl}/api/keys/k`)).stdout).toBe(version);
    }
    expect(process.output).not.toContain('MaxListeners');
  }
}, 180_000);
