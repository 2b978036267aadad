/** The lifetime of simple tokens across leader changes and restarts, through a gateway. */
import { setTimeout as pause } from 'node:timers/promises';
import { encodeUtf8 } from '@conclave/base';
import { AuthService, KvService, MaintenanceService, type WatchResponse } from '@conclave/wire';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';
import { type RawCallError, RawClient } from '../testing/clients/raw-client.js';

/** No request renews a token during an election, which can take 4 s after a split vote. */
const TTL_SECONDS = 8;
const PUT_INTERVAL_MS = 200;
const key = encodeUtf8('a');

test('tokens in use survive the loss of every member in turn, and an unused one expires', async () => {
  const flags = ['--auth-token-ttl', String(TTL_SECONDS), '--bcrypt-cost', '4'];
  const cluster = await TestCluster.start({ members: 3, failover: true, gateways: 1, flags });
  const gateway = new RawClient(cluster.endpoints);
  const members = cluster.members.map(({ clientUrl }) => new RawClient(clientUrl));
  try {
    const root = { name: 'root', password: 'secret' };
    await gateway.call(AuthService.userAdd, root);
    await gateway.call(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await gateway.call(AuthService.authEnable, {});
    const login = async (): Promise<{ token: string }> => ({
      token: (await gateway.call(AuthService.authenticate, root)).token,
    });
    const [writer, watcher, unused] = [await login(), await login(), await login()];

    const responses: WatchResponse[] = [];
    const ends: unknown[] = [];
    const events = {
      response: (response: WatchResponse) => void responses.push(response),
      end: (error: unknown) => void ends.push(error),
    };
    gateway.watch(events, watcher).create({ key });
    await until('the watch is created', () => responses.length > 0);

    let revision = 0;
    const put = async (): Promise<void> => {
      revision = (await gateway.call(KvService.put, { key }, writer)).header?.revision ?? 0;
    };
    const putWhile = async (work: Promise<unknown>): Promise<void> => {
      let isDone = false;
      const finished = work.finally(() => (isDone = true));
      while (!isDone) await Promise.all([put(), pause(PUT_INTERVAL_MS)]);
      await finished;
    };
    const expiredMs = Date.now() + 1_500 * TTL_SECONDS;
    await putWhile(until('the TTL has passed', () => Date.now() > expiredMs));

    // The leader has served every put so far, so it is killed first.
    const observer = await login();
    const statuses = await Promise.all(
      members.map((member) => member.call(MaintenanceService.status, {}, observer)),
    );
    const leader = statuses.findIndex((status) => status.leader === status.header?.memberId);
    for (let i = 0; i < members.length; i++) {
      const member = cluster.members[(leader + i) % members.length] as MemberSlot;
      await member.process.stop('SIGKILL');
      cluster.startMember(member);
      await putWhile(cluster.ready());
    }

    await put();
    const isCurrent = (): boolean => responses.at(-1)?.events.at(-1)?.kv?.modRevision === revision;
    await until('the watch has caught up', () => ends.length > 0 || isCurrent());
    expect(ends).toEqual([]);
    for (const client of [gateway, ...members]) {
      const codes = [writer, watcher, unused].map((token) =>
        client.call(KvService.range, { key }, token).then(
          () => 0,
          ({ code }: RawCallError) => code,
        ),
      );
      expect(await Promise.all(codes)).toEqual([0, 0, 16]);
    }
  } finally {
    for (const client of [gateway, ...members]) client.close();
    await cluster.stop();
  }
});
