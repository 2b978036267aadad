import { ClientError } from '@conclave/sdk';
import { ClusterService, EtcdError, Member } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { removeIfPresent } from './member-remove.js';

/** A cluster whose member `n3` has `id`. `onRemove` may change the ID, or throw. */
class FakeCluster {
  id = 3n;
  readonly removals: bigint[] = [];
  onRemove: () => void = () => undefined;

  async remove(name: string): Promise<bigint | null> {
    const request = async (method: unknown, { ID }: { ID: bigint }): Promise<unknown> => {
      if (method === ClusterService.memberRemove) {
        this.removals.push(ID);
        this.onRemove();
      }
      return { members: [Member.create({ ID: this.id, name: 'n3' })] };
    };
    const done = removeIfPresent({ id: null, name }, { request } as unknown as Endpoints, () => {});
    const [removed] = await Promise.all([done, jest.runAllTimersAsync()]);
    return removed?.id ?? null;
  }
}

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

test('skips a name that no member has', async () => {
  const cluster = new FakeCluster();
  expect(await cluster.remove('n4')).toBeNull();
  expect(cluster.removals).toEqual([]);
});

test('retries while the cluster is unhealthy', async () => {
  const cluster = new FakeCluster();
  cluster.onRemove = () => {
    if (cluster.removals.length < 3) throw new Error(EtcdError.UNHEALTHY_CLUSTER);
  };
  expect(await cluster.remove('n3')).toBe(3n);
});

test('does not remove a new member that took over the name before the retry', async () => {
  const cluster = new FakeCluster();
  cluster.onRemove = () => {
    cluster.id = 4n;
    throw new ClientError('unavailable', EtcdError.LEADER_CHANGED);
  };
  await cluster.remove('n3');
  expect(cluster.removals).toEqual([3n]);
});

test.each([
  [new ClientError('unavailable', EtcdError.NO_LEADER), 62],
  [new ClientError('permission-denied', EtcdError.PERMISSION_DENIED), 1],
])('gives up on %s after %i attempts', async (error, attempts) => {
  const cluster = new FakeCluster();
  cluster.onRemove = () => {
    throw error;
  };
  await expect(cluster.remove('n3')).rejects.toThrow(error);
  expect(cluster.removals).toHaveLength(attempts);
});
