/**
 * Runs a shape against members in this process, on in-memory disks and a virtual clock. The
 * work is the number of blocks of production code that ran, so it does not depend on the machine.
 * It omits the work inside built-in functions, such as copying.
 */
import { createHash } from 'node:crypto';
import { Session } from 'node:inspector/promises';
import { relative } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { NO_PROBE, type Random, assertDefined, peerAt } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { GrpcChannel } from '@conclave/grpc-client';
import { jsonEndpoint } from '@conclave/http-api';
import { v2Endpoint } from '@conclave/v2-http';
import { HandlerChannel } from '../../../libs/client/sdk/src/testing/handler-channel.js';
import { FakeAuth } from '../../../libs/core/server/api/src/testing/fake-auth.js';
import { JoinCluster } from '../../../libs/core/server/member/src/testing/join-cluster.js';
import { StubMember } from '../../../libs/core/transport/client-endpoints/src/testing/stub-member.js';
import { REPO_ROOT } from '../../../apps/e2e/src/testing/paths.js';
import {
  type Measurement,
  REQUEST_BYTES_MAX,
  type Shape,
  TXN_OPS_MAX,
  Target,
} from '../../../apps/e2e/src/testing/extreme/shape.js';

/** In virtual time. Detects a hang. */
const TIMEOUT_MS = 60_000;
const STEP_MS = 50;
/** Long enough for the members to flush the data of the setup, which must not be counted. */
const FLUSH_MS = 11_000;
const PRODUCTION_CODE = /\/libs\/(?!test-support\/|.*\/testing\/)/;

const inspector = new Session();

/** V8 counts blocks only in functions that it compiles after this call. */
export async function startCounting(): Promise<void> {
  inspector.connect();
  await inspector.post('Profiler.enable');
  await inspector.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
}

/** Returns the blocks that ran since the last call, and the function that ran the most. */
async function takeCount(): Promise<{ work: number; detail: string }> {
  const { result } = await inspector.post('Profiler.takePreciseCoverage');
  let [work, most, detail] = [0, 0, ''];
  for (const { url, functions } of result.filter((script) => PRODUCTION_CODE.test(script.url))) {
    for (const { functionName, ranges } of functions) {
      const blocks = ranges.reduce((sum, { count }) => sum + count, 0);
      work += blocks;
      if (blocks <= most) continue;
      most = blocks;
      detail = `most in ${relative(REPO_ROOT, url.replace('file://', ''))} ${functionName}`;
    }
  }
  return { work, detail };
}

function startCluster(numbers: readonly number[]): JoinCluster {
  const cluster = new JoinCluster(numbers.length);
  for (const number of numbers) {
    cluster.start(number, {
      settings: {
        maxRequestBytes: REQUEST_BYTES_MAX,
        maxTxnOps: TXN_OPS_MAX,
        strictReconfigCheck: false,
      },
      ports: {
        auth: new FakeAuth(cluster.tasks),
        sha256: () => createHash('sha256'),
        newBackupId: () => '1',
        newMemberId: () => 4n,
      },
    });
  }
  cluster.untilVoting(...numbers);
  // Lets the leader raise the feature number.
  cluster.advance(2_000);
  return cluster;
}

/** Runs the members until `work` settles. Time passes only while nothing else can happen. */
async function drive<T>(cluster: JoinCluster, target: Target, work: Promise<T>): Promise<T> {
  const endMs = cluster.clock.nowMs + TIMEOUT_MS;
  const settled = work.then(Boolean, Boolean).then(() => true);
  while (!(await Promise.race([settled, nextIteration(false)]))) {
    if (cluster.clock.nowMs > endMs) throw new Error('timed out');
    if (cluster.tasks.run() === 0 && target.httpInFlight === 0) cluster.advance(STEP_MS);
  }
  cluster.tasks.run();
  return work;
}

export async function countedRun(
  shape: Shape,
  n: number,
  random: Random,
  isSingle: boolean,
): Promise<Measurement> {
  const numbers = isSingle && shape.needsFollowers !== true ? [1] : [1, 2, 3];
  const cluster = startCluster(numbers);
  const { api, replica } = assertDefined(cluster.leader.member, 'the leader runs');
  const endpoints = new ClientEndpoints(
    { limits: { messageBytesMax: REQUEST_BYTES_MAX } },
    { handler: api, view: new StubMember(), probe: NO_PROBE, exposition: () => '' },
    [jsonEndpoint, v2Endpoint],
  );
  const endpoint = `127.0.0.1:${(await endpoints.listen('http://127.0.0.1:0')).port}`;
  // The endpoints, not the member, implement the health service.
  const [direct, socket] = [new HandlerChannel(api, peerAt('test')), new GrpcChannel(endpoint)];
  const channel = (path: string): HandlerChannel | GrpcChannel =>
    path.startsWith('/grpc.health.') ? socket : direct;
  const target = new Target({ random, channel, endpoint, unusedUrl: 'http://host:4' });
  const { term } = replica;
  const failures: string[] = [];
  try {
    const measured = await drive(cluster, target, shape.prepare(target, n));
    cluster.advance(FLUSH_MS);
    target.called.clear();
    await takeCount();
    await drive(cluster, target, measured());
  } catch (error) {
    failures.push((error as Error).message);
  }
  const count = await takeCount();
  if (!target.movesLeader && replica.term !== term) failures.push('election');
  for (const { fatal } of numbers.map((number) => cluster.host(number))) {
    if (fatal !== null) failures.push(`crash: ${fatal}`);
  }
  socket.close();
  await new Promise<void>((resolve) => endpoints.shutdown(0, resolve));
  return { ...count, failures, called: target.called };
}
