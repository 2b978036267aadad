/** Runs h2spec, a conformance suite for HTTP/2 and HPACK, against a member's client port. */
import { hasPrerequisite, requiring } from '@conclave/testkit/prerequisites';
import { checkerProgram, hasChecker } from '../testing/checkers.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { run } from '../testing/process.js';

/** `libs/core/transport/grpc/README.md` gives the reason for each. */
const DEPARTURES = [
  'Sends invalid connection preface',
  'Sends a HEADERS frame that omits ":scheme" pseudo-header field',
  'Sends a HEADERS frame with the "content-length" header field which does not equal the DATA frame payload length',
  'Sends a HEADERS frame with the "content-length" header field which does not equal the sum of the multiple DATA frames payload length',
];

/**
 * The flow-control cases need a response with a body. The cases with invalid trailers need a route
 * that waits for the end of a POST request: after an early response, the server has reset the stream
 * and ignores its remaining frames (RFC 9113, section 5.1).
 */
const PATH = '/v2/keys/h2spec';

requiring(
  test,
  'h2spec',
  hasPrerequisite('h2spec', hasChecker('h2spec')),
)('passes all cases except the documented departures', async () => {
  // One case opens more streams than the limit.
  const cluster = await TestCluster.start({
    members: 1,
    flags: ['--max-concurrent-streams=100', '--enable-v2'],
  });
  try {
    const { hostname, port } = new URL(cluster.members[0]?.clientUrl as string);
    const flags = ['--host', hostname, '--port', port, '--path', PATH, '--timeout', '8'];
    const { stdout } = await run(checkerProgram('h2spec'), flags, { timeoutMs: 200_000 });
    const failures = stdout.slice(stdout.indexOf('Failures:'));
    expect([...failures.matchAll(/× \d+: (.*)/g)].map(([, name]) => name)).toEqual(DEPARTURES);
    expect(stdout).toContain(`145 tests, ${145 - DEPARTURES.length} passed, 0 skipped`);
  } finally {
    await cluster.stop();
  }
});
