// Tests that a RangeStream continues when its member is lost.
import { RESUMABLE, Status, encodeUtf8, toByteString } from '@conclave/base';
import {
  KeyValue,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  ResponseHeader,
} from '@conclave/wire';
import {
  FakeCluster,
  type FakeMember,
  type MemberCall,
  type MemberService,
  SeededClock,
} from '../testing/fake-cluster.js';

const RANGE_STREAM = '/etcdserverpb.KV/RangeStream';
const REVISION = 12;

/** Members that stream the same keys, two per message. */
class Streaming implements MemberService {
  readonly keys = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
  readonly requests: RangeRequest[] = [];
  /** For each attempt, the number of messages after which its member is lost. */
  losses: number[] = [];
  /** Simulates a member that does not report the read revision. */
  omitsRevision = false;
  lose: (member: FakeMember) => void = () => undefined;

  open(member: FakeMember, call: MemberCall): void {
    call.onMessage = (bytes) => {
      if (call.method === RANGE_STREAM) this.#respond(member, call, RangeRequest.decode(bytes));
    };
  }

  #respond(member: FakeMember, call: MemberCall, request: RangeRequest): void {
    this.requests.push(request);
    const from = toByteString(request.key);
    const all = this.keys.filter((key) => key >= from);
    const rows = request.limit > 0 ? all.slice(0, request.limit) : all;
    let left = this.losses.shift() ?? Number.POSITIVE_INFINITY;
    for (let at = 0; at < rows.length; at += 2) {
      if (left-- === 0) return this.lose(member);
      const isLast = at + 2 >= rows.length;
      const kvs = rows.slice(at, at + 2).map((key) => KeyValue.create({ key: encodeUtf8(key) }));
      const final = {
        header: ResponseHeader.create({ revision: REVISION }),
        more: rows.length < all.length,
        count: all.length,
      };
      const rangeResponse = RangeResponse.create({ kvs, ...(isLast ? final : {}) });
      const reportsRevision =
        at === 0 && !isLast && !this.omitsRevision && call.metadata.has(RESUMABLE);
      call.send(
        RangeStreamResponse.encode({ rangeResponse, readRevision: reportsRevision ? REVISION : 0 }),
      );
    }
    if (left === 0) this.lose(member);
    else call.end(Status.OK, '');
  }
}

function stream(store: Streaming, fields: Partial<RangeRequest> = {}) {
  const clock = new SeededClock(1);
  const cluster = new FakeCluster(clock, 3, store).upAll();
  store.lose = (member) => {
    clock.after(50, () => {
      cluster.cut(member);
      cluster.elect(cluster.members.find((other) => other !== member) as FakeMember);
      clock.after(100, () => cluster.up(member));
    });
  };
  const request = RangeRequest.create({
    key: encodeUtf8('a'),
    rangeEnd: encodeUtf8('z'),
    ...fields,
  });
  const call = cluster.call(RANGE_STREAM).request(RangeRequest.encode(request));
  clock.run(3_000);
  const messages = call.messages.map((bytes) => RangeStreamResponse.decode(bytes));
  const responses = messages.map(({ rangeResponse }) => rangeResponse as RangeResponse);
  return {
    end: call.end,
    keys: responses.flatMap(({ kvs }) => kvs.map(({ key }) => toByteString(key))).join(''),
    last: responses.at(-1),
    hasReadRevision: messages.some(({ readRevision }) => readRevision !== 0),
  };
}

test.each([[[1]], [[2]], [[3]], [[1, 1]], [[2, 1]], [[1, 1, 1]], [[0, 2]]])(
  'delivers each key once if members are lost after %j messages',
  (losses) => {
    const store = new Streaming();
    store.losses = [...losses];
    const { end, keys, last, hasReadRevision } = stream(store);
    expect([end?.code, keys, hasReadRevision]).toEqual([Status.OK, 'abcdefg', false]);
    expect(last).toMatchObject({ count: 7, more: false, header: { revision: REVISION } });
    expect(store.requests).toHaveLength(losses.length + 1);
    const revisions = store.requests.slice(1).map(({ revision }) => revision);
    expect(revisions).toEqual(losses.map((_, i) => (losses[0] === 0 && i === 0 ? 0 : REVISION)));
  },
);

test('applies the limit and the count to the entire range after a member is lost', () => {
  const store = new Streaming();
  store.losses = [1];
  const { keys, last } = stream(store, { limit: 5 });
  expect([keys, last?.count, last?.more]).toEqual(['abcde', 7, true]);
  expect(store.requests[1]).toMatchObject({ limit: 3 });
});

test('succeeds if the member is lost after the last message', () => {
  const store = new Streaming();
  store.losses = [4];
  expect(stream(store)).toMatchObject({ end: { code: Status.OK }, keys: 'abcdefg' });
  expect(store.requests).toHaveLength(1);
});

test('fails if the lost member did not report the read revision', () => {
  const store = new Streaming();
  store.omitsRevision = true;
  store.losses = [1];
  expect(stream(store)).toMatchObject({ end: { code: Status.UNAVAILABLE }, keys: 'ab' });
});
