import {
  type Channel,
  type ClientCallEvents,
  EMPTY_METADATA,
  NO_CALL,
  Status,
} from '@conclave/base';
import { BackupsRequest, BackupsResponse, MoveLeaderRequest } from '@conclave/wire';
import { failureOf } from '../error-table.js';
import { Bench, type TestCall } from '../testing/bench.js';

const BACKUPS = '/conclave.Insight/Backups';
const MOVE = '/conclave.Insight/MoveLeader';
const OTHER = 0xabn;

/** Another member, which responds with a backup directory. */
class Other implements Channel {
  peerCall: { method: string; forwarded: boolean; memberID: bigint }[] = [];

  open(
    method: string,
    metadata: ReadonlyMap<string, string>,
    _timeoutMs: number | null,
    events: ClientCallEvents,
  ): ReturnType<Channel['open']> {
    return {
      send: (body: Uint8Array) => {
        const { memberID } = BackupsRequest.decode(body);
        this.peerCall.push({ method, forwarded: metadata.has('conclave-forwarded'), memberID });
        return true;
      },
      halfClose: () => {
        events.message(BackupsResponse.encode(BackupsResponse.create({ directory: '/there' })));
        events.ended(Status.OK, '', 'handler');
      },
      cancel: () => undefined,
    } as unknown as ReturnType<Channel['open']>;
  }
}

function benchOfTwo(): Bench {
  const bench = new Bench();
  bench.replica.addMember(OTHER, 'two');
  bench.replica.connectedMs.set(OTHER, 1_000);
  return bench;
}

function askAbout(bench: Bench, memberID: bigint, metadata = EMPTY_METADATA): TestCall {
  return bench.raw(BACKUPS, BackupsRequest.encode({ memberID }), metadata);
}

test('forwards a request about another member once a link to it exists', () => {
  const bench = benchOfTwo();
  const other = new Other();
  const call = askAbout(bench, OTHER);
  bench.replica.advance(100);
  expect(call.ended).toBeNull();
  bench.replica.others.set(OTHER, other);
  bench.replica.advance(100);
  expect(call.decoded(BackupsResponse)).toMatchObject([{ directory: '/there' }]);
  expect(other.peerCall).toEqual([{ method: BACKUPS, forwarded: true, memberID: OTHER }]);
});

test('distinguishes an unknown member from a disconnected one', () => {
  const bench = benchOfTwo();
  const stranger = askAbout(bench, 0xcdn);
  expect(stranger.ended).toEqual({
    code: Status.NOT_FOUND,
    message: 'conclave: member cd not found',
  });
  bench.replica.connectedMs.clear();
  const away = askAbout(bench, OTHER);
  bench.replica.advance(10);
  expect(away.ended).toEqual({
    code: Status.FAILED_PRECONDITION,
    message: 'conclave: member two is not connected (reported by one)',
  });
});

test('does not forward a request twice', () => {
  const bench = benchOfTwo();
  bench.replica.others.set(OTHER, new Other());
  const call = askAbout(bench, OTHER, new Map([['conclave-forwarded', '1']]));
  expect(call.ended?.code).toBe(Status.NOT_FOUND);
});

test('routes MoveLeader to the leader from any member', () => {
  const bench = benchOfTwo();
  const query = (): TestCall => {
    const call = bench.raw(MOVE, MoveLeaderRequest.encode({ targetID: OTHER }));
    bench.replica.advance(10);
    return call;
  };
  expect(query().ended?.code).toBe(Status.OK);
  expect(bench.replica.transfers).toEqual([OTHER]);
  const other = new Other();
  bench.replica.leader = other;
  bench.replica.lead(OTHER);
  expect(query().ended?.code).toBe(Status.OK);
  const method = '/etcdserverpb.Maintenance/MoveLeader';
  expect(other.peerCall).toMatchObject([{ method, forwarded: true }]);
  expect(bench.replica.transfers).toHaveLength(1);
  bench.replica.lead(0n);
  expect(query().ended?.message).toBe('etcdserver: no leader');
});

test('reports a member that is catching up with a status that is not retried', () => {
  const bench = benchOfTwo();
  const { code, message } = failureOf('catching-up');
  const open: Channel['open'] = (_method, _metadata, _timeoutMs, events) => {
    bench.replica.tasks.yieldTo(() => events.ended(code, message, 'handler'));
    return NO_CALL;
  };
  bench.replica.others.set(OTHER, { open });
  expect(askAbout(bench, OTHER).ended).toEqual({
    code: Status.FAILED_PRECONDITION,
    message: 'conclave: member two is catching up (reported by one)',
  });
});
