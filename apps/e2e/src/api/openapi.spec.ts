/**
 * Schemathesis generates valid and invalid requests from the served OpenAPI document, and checks each
 * response against it. `SEED` replays a run, and `ALL=1` adds more requests and a gateway.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isExhaustive, sampledEach } from '@conclave/testkit/exhaustive';
import { TestCluster } from '../testing/cluster/cluster.js';
import { httpGet, run, until } from '../testing/process.js';
import { SCHEMATHESIS } from '../testing/schemathesis.js';

const SEED = process.env['SEED'] ?? process.env['FRESH_SEED'] ?? '1';
const TIMEOUT_MS = 600_000;

const CONFIG = `
# A valid request can have a condition, a page or a write ID that is out of date.
[checks.positive_data_acceptance]
expected-statuses = ["2xx", 304, 404, 409, 410, 412]

[checks.missing_required_header]
expected-statuses = [428]

# A matching If-None-Match would wait for minutes. The fixed value also replaces invalid ones.
[[operations]]
include-operation-id-regex = "^(get|head)"
parameters = { "query.wait" = 1 }
checks.negative_data_rejection.enabled = false

# This phase cannot generate a header with a hyphen, and sends "Write-Id: 0" as if it were valid.
[[operations]]
include-operation-id-regex = "^(put|delete|txn)"
phases.coverage.checks.positive_data_acceptance.enabled = false
`;

let cluster: TestCluster;
afterEach(() => cluster?.stop());

sampledEach<string>(test, ['member'], ['gateway'])(
  `a %s conforms to its OpenAPI document (seed ${SEED})`,
  async (server) => {
    cluster = await TestCluster.start({ members: 1, gateways: Number(server === 'gateway') });
    await until('the cluster supports write IDs', async () => {
      const { body } = await httpGet(`${cluster.members[0]?.clientUrl}/metrics`);
      return Number(/^conclave_cluster_feature_number (\d+)/m.exec(body)?.[1]) >= 12;
    });
    writeFileSync(join(cluster.directory, 'schemathesis.toml'), CONFIG);
    const args = [
      ...['run', `http://${cluster.endpoints}/api/openapi.json`, `--seed=${SEED}`, '--no-color'],
      `--max-examples=${isExhaustive ? 100 : 5}`,
      '--phases=coverage,fuzzing',
      // Its response never ends.
      '--exclude-operation-id=events',
    ];
    const env = { no_proxy: '127.0.0.1' };
    const result = await run(SCHEMATHESIS, args, {
      cwd: cluster.directory,
      env,
      timeoutMs: TIMEOUT_MS,
    });
    if (result.code !== 0) throw new Error(result.stdout + result.stderr);
    expect(result.stdout).toMatch(/Tested: 20\b/);
  },
  TIMEOUT_MS,
);
