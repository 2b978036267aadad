/** A member stops at a committed entry that it cannot decode, so no such request may be proposed. */
import { Status, concatBytes } from '@conclave/base';
import { METHOD_ROWS, type MethodDescriptor, METHODS_BY_PATH } from '@conclave/wire';
import { ApiCluster, startCall } from './testing/api-cluster.js';
import { sampleRequest } from './testing/sample-requests.js';

const WRITES = METHOD_ROWS.filter(
  (row) => row.rule.kind === 'write' && row.permission !== 'internal',
);

test('every write rejects a request that is not valid protobuf before it reaches the log', () => {
  const cluster = new ApiCluster().settle();
  const { currentLeader } = cluster;
  const { appliedIndex } = currentLeader.running.machine;
  for (const { path } of WRITES) {
    const method = METHODS_BY_PATH.get(path) as MethodDescriptor<object, unknown>;
    const create = (fields?: object): object => method.request.create(fields);
    const encode = (fields: object): Uint8Array =>
      concatBytes([method.request.encode(fields), Uint8Array.of(0xff, 0x7f)]);
    const malformed = {
      ...method,
      request: { ...method.request, create, encode },
    };
    const call = startCall(cluster.clientPort(currentLeader), malformed, sampleRequest(path));
    cluster.outcome(call);
    expect([path, call.ended?.code === Status.OK]).toEqual([path, false]);
    expect([path, currentLeader.running.machine.appliedIndex]).toEqual([path, appliedIndex]);
  }
});
