// Tests calls from a gateway's dialer to a member's `LinkServer` and `LinkHost`.
import {
  type Channel,
  type ClientCallEvents,
  EMPTY_METADATA,
  type EndOrigin,
  NO_PROBE,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type UnaryHandler,
} from '@conclave/base';
import type { MuxClient } from '@conclave/call-mux';
import { validateHello } from '@conclave/member';
import type { DialHandle } from '@conclave/gateway';
import { until } from '@conclave/testkit/until';
import type { MembersFrame } from '@conclave/wire';
import { gatewayDial } from '../../../../../apps/gateway/src/gateway-dial.js';
import { LinkHost } from './link-host.js';
import { LinkServer } from './link-server.js';
import { MemberLinks } from './member-links.js';
import type { LinkOptions } from './options.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';

type Handler = (call: ServerCall) => ServerCallEvents;

/** Serves the methods `/echo`, `/big`, `/silent`, `/count` and the unary `/held`. */
class Member {
  readonly host: LinkHost;
  readonly server: LinkServer;
  readonly loopback: Loopback;
  readonly seen: { headers: ServerCall['headers']; cancelled: boolean; halfClosed: boolean }[] = [];
  readonly calls: ServerCall[] = [];
  /** Each function responds to a call of `/held`. */
  readonly held: (() => void)[] = [];
  leaderId = 1n;
  urls: string[] = [];
  /** The term and index of the last applied entry. */
  applied: [number, number] = [3, 9];
  /** The value of `conclave_gateway_sent_bytes_total`. */
  toGateways = 0;
  /** The other members in its membership reports. */
  others: MembersFrame['members'] = [];

  constructor(id: bigint, options: LinkOptions, handler: Handler | null = null) {
    const self = identity(id);
    const count = (name: string, by = 1): void => {
      if (name === 'conclave_gateway_sent_bytes_total') this.toGateways += by;
    };
    this.host = new LinkHost(options, {
      ...testPorts(),
      probe: { ...NO_PROBE, count },
      handler: {
        open: handler ?? ((call) => this.#open(call)),
        unary: ({ method }) => (method === '/held' ? this.#holder : null),
      },
      members: (): MembersFrame => ({
        type: 'members',
        term: 3,
        leaderId: this.leaderId,
        appliedTerm: this.applied[0],
        appliedIndex: this.applied[1],
        members: [{ id, name: 'm', linkUrls: this.urls, learner: false }, ...this.others],
      }),
    });
    this.server = new LinkServer(options, {
      ...testPorts(),
      identity: () => self,
      admit: (hello, path, done) =>
        done(validateHello(hello, self, path, () => ({ state: 'member', incarnation: null }))),
      accepted: (socket, hello, _path, peer) => this.host.accepted(socket, hello, peer),
    });
    this.loopback = new Loopback(() => this.server);
  }

  readonly #holder: UnaryHandler = {
    handle: (responder, callId, message) => {
      const call = { callId, requestBytes: 0, isFinished: false, cancel() {} };
      this.held.push(() => responder.onResponse(call, message));
      return call;
    },
    flush() {},
  };

  #open(call: ServerCall): ServerCallEvents {
    const record = { headers: call.headers, cancelled: false, halfClosed: false };
    this.seen.push(record);
    this.calls.push(call);
    let size = 0;
    return {
      message: (bytes) => {
        size += bytes.length;
        if (call.headers.method === '/echo') call.send(bytes);
        if (call.headers.method === '/big')
          call.send(new Uint8Array(3_000_000).fill(bytes[0] ?? 0));
      },
      halfClosed: () => {
        record.halfClosed = true;
        if (call.headers.method === '/count') call.send(Uint8Array.of(size & 255, size >> 8));
        if (call.headers.method !== '/silent') call.end(Status.OK, 'well');
      },
      cancelled: () => {
        record.cancelled = true;
      },
      drained() {},
    };
  }

  close(): Promise<void> {
    this.host.close('test is over');
    this.server.close('test is over');
    return this.loopback.close();
  }
}

class RecordedResponse implements ClientCallEvents {
  readonly messages: Uint8Array[] = [];
  end: { code: number; text: string; origin: EndOrigin } | null = null;
  drains = 0;
  onMessage: (() => void) | null = null;

  message(bytes: Uint8Array): void {
    expect(this.end).toBeNull();
    this.messages.push(bytes);
    this.onMessage?.();
  }

  ended(code: number, text: string, origin: EndOrigin = 'handler'): void {
    expect(this.end).toBeNull();
    this.end = { code, text, origin };
  }

  drained(): void {
    this.drains++;
  }
}

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

/** The gateway ignores a member while it reports this leader. */
const IGNORED_LEADER = 99n;

interface Linked {
  readonly member: Member;
  readonly dialling: DialHandle;
  readonly channel: MuxClient;
  readonly frames: readonly MembersFrame[];
  /** The link events that the gateway received. */
  readonly events: readonly string[];
}

async function linked(
  options: LinkOptions = TEST_OPTIONS,
  handler: Handler | null = null,
): Promise<Linked> {
  const member = new Member(1n, options, handler);
  cleanups.push(() => member.close());
  const url = await member.loopback.listen();
  member.urls = [url];
  const channels: MuxClient[] = [];
  const frames: MembersFrame[] = [];
  const events: string[] = [];
  const dialling = gatewayDial(
    options,
    testPorts(),
    'g',
  )(url, {
    clusterId: () => 0n,
    connected: () => ({
      up: (channel) => {
        channels.push(channel as MuxClient);
        events.push('up');
      },
      members: (frame) => {
        frames.push(frame);
        return frame.leaderId !== IGNORED_LEADER;
      },
      closed: () => void events.push('closed'),
    }),
    refused() {},
  });
  cleanups.push(() => dialling.close('test is over'));
  await until(() => channels.length > 0);
  return { member, dialling, channel: channels[0] as MuxClient, frames, events };
}

function request(channel: Channel, method: string, ...messages: Uint8Array[]): RecordedResponse {
  const response = new RecordedResponse();
  const call = channel.open(method, new Map([['token', 'x']]), 1_500, response);
  for (const m of messages) call.send(m);
  call.halfClose();
  return response;
}

test('transmits the method, metadata, timeout, messages and status', async () => {
  const { member, channel } = await linked();
  const response = request(
    channel,
    '/echo',
    Uint8Array.of(1, 2),
    new Uint8Array(0),
    Uint8Array.of(3),
  );
  await until(() => response.end !== null);
  expect(response.messages.map((m) => [...m])).toEqual([[1, 2], [], [3]]);
  expect(response.end).toEqual({ code: Status.OK, text: 'well', origin: 'handler' });
  const { headers } = member.seen[0] as (typeof member.seen)[0];
  expect([headers.method, headers.metadata.get('token'), headers.timeoutMs]).toEqual([
    '/echo',
    'x',
    1_500,
  ]);
  expect(channel.openCalls).toBe(0);
});

test('transmits a message that exceeds the credit, in both directions', async () => {
  const { channel } = await linked();
  const up = request(channel, '/count', new Uint8Array(1_000_000));
  const down = request(channel, '/big', Uint8Array.of(9));
  await until(() => up.end !== null && down.end !== null);
  expect([...(up.messages[0] as Uint8Array)]).toEqual([1_000_000 & 255, (1_000_000 >> 8) & 255]);
  expect(down.messages[0]?.length).toBe(3_000_000);
  expect((down.messages[0] as Uint8Array).every((b) => b === 9)).toBe(true);
});

test('counts bytes sent to gateways but not to members', async () => {
  const { member, channel } = await linked();
  const response = request(channel, '/big', Uint8Array.of(9));
  await until(() => response.end !== null);
  const counted = member.toGateways;
  expect(counted).toBeGreaterThan(3_000_000);
  const other = {
    identity: () => identity(2n),
    slotOf: () => 0,
    validateHelloResponse: () => null,
  };
  const links = new MemberLinks(TEST_OPTIONS, { ...testPorts(), ...other });
  cleanups.push(() => links.close('test is over'));
  links.setMember(1n, member.urls);
  await until(() => links.channel(1n) !== null);
  const events = request(links.channel(1n) as Channel, '/big', Uint8Array.of(9));
  await until(() => events.end !== null);
  expect(member.toGateways - counted).toBeLessThan(1_000_000);
});

test('a small call overtakes a large response', async () => {
  const { channel } = await linked();
  const order: string[] = [];
  const big = request(channel, '/big', Uint8Array.of(1));
  big.onMessage = () => order.push('big');
  const small = request(channel, '/echo', Uint8Array.of(2));
  small.onMessage = () => order.push('small');
  await until(() => big.end !== null && small.end !== null);
  expect(order).toEqual(['small', 'big']);
});

test('a paused reader blocks only its own call', async () => {
  const { member, channel } = await linked();
  const slow = new RecordedResponse();
  const call = channel.open('/echo', EMPTY_METADATA, null, slow);
  call.pauseInput();
  const chunk = new Uint8Array(100_000);
  for (let i = 0; i < 20; i++) call.send(chunk);
  const other = request(channel, '/echo', Uint8Array.of(1));
  await until(() => other.end !== null);
  expect(slow.messages).toHaveLength(0);
  call.resumeInput();
  await until(() => slow.messages.length === 20);
  call.cancel();
  await until(() => member.seen[0]?.cancelled === true);
});

test('send signals backpressure, and drained follows', async () => {
  const { channel } = await linked();
  const response = new RecordedResponse();
  const call = channel.open('/count', EMPTY_METADATA, null, response);
  expect(call.send(new Uint8Array(1_000))).toBe(true);
  expect(call.send(new Uint8Array(600_000))).toBe(false);
  await until(() => response.drains === 1);
  call.halfClose();
  await until(() => response.end !== null);
});

test('cancellation reaches the handler and ends the events', async () => {
  const { member, channel } = await linked();
  const response = new RecordedResponse();
  const call = channel.open('/silent', EMPTY_METADATA, null, response);
  call.send(Uint8Array.of(1));
  await until(() => member.seen.length === 1);
  call.cancel();
  await until(() => member.seen[0]?.cancelled === true);
  expect(response.end).toBeNull();
  expect(channel.openCalls).toBe(0);
});

test('a lost link ends sent calls as lost and the others as unsent', async () => {
  const { member, channel } = await linked();
  const lost = request(channel, '/silent', Uint8Array.of(1));
  await until(() => member.seen.length === 1);
  member.server.close('gone');
  // Opened in the iteration in which the link closes, so its frames are never sent.
  const unsent = request(channel, '/silent', Uint8Array.of(1));
  await member.loopback.close();
  await until(() => lost.end !== null && unsent.end !== null);
  expect(lost.end).toMatchObject({ code: Status.UNAVAILABLE, origin: 'lost' });
  expect(member.seen[0]?.cancelled).toBe(true);
  const after = request(channel, '/silent', Uint8Array.of(1));
  expect(after.end).toMatchObject({ code: Status.UNAVAILABLE, origin: 'unsent' });
});

test('rejects calls above the limit without affecting open calls', async () => {
  const { channel } = await linked({ ...TEST_OPTIONS, callsMax: 3 });
  const open = [1, 2, 3].map(() => request(channel, '/silent', Uint8Array.of(1)));
  const fourth = request(channel, '/echo', Uint8Array.of(1));
  expect(fourth.end).toMatchObject({ code: Status.RESOURCE_EXHAUSTED, origin: 'unsent' });
  expect(open.every((a) => a.end === null)).toBe(true);
});

test('rejects an oversized request without affecting other calls', async () => {
  const { member, channel } = await linked({ ...TEST_OPTIONS, requestBytesMax: 100_000 });
  const large = request(channel, '/count', new Uint8Array(300_000));
  await until(() => large.end !== null);
  expect(large.end).toMatchObject({ code: Status.RESOURCE_EXHAUSTED });
  const next = request(channel, '/echo', Uint8Array.of(5));
  await until(() => next.end !== null);
  expect(next.end?.code).toBe(Status.OK);
  expect(member.seen).toHaveLength(2);
});

test('rejects oversized metadata before sending it', async () => {
  const { channel } = await linked();
  const response = new RecordedResponse();
  channel.open('/echo', new Map([['a', 'x'.repeat(40_000)]]), null, response);
  expect(response.end?.code).toBe(Status.RESOURCE_EXHAUSTED);
});

test('reports the leader on connect, on change and as a heartbeat', async () => {
  const { member, frames } = await linked();
  await until(() => frames.length > 0);
  expect(frames[0]).toMatchObject({ leaderId: 1n, term: 3, members: [{ id: 1n }] });
  member.leaderId = 0n;
  member.host.changed();
  await until(() => frames.some((f) => f.leaderId === 0n && f.members.length === 1));
  await until(() => frames.some((f) => f.members.length === 0));
});

test('a gateway reconnects until it is closed', async () => {
  const { member, dialling, events } = await linked();
  member.host.close('gone');
  await until(() => events.join() === 'up,closed,up');
  dialling.close('enough');
  await until(() => events.join() === 'up,closed,up,closed' && member.host.links === 0);
});

test('matches the responses of 10,000 concurrent calls', async () => {
  const { channel } = await linked();
  const responses = Array.from({ length: 10_000 }, (_, i) =>
    request(channel, '/echo', Uint8Array.of(i & 255, i >> 8)),
  );
  await until(() => responses.every((a) => a.end !== null));
  const received = responses.map(
    ({ messages: [first] }) => first && (first[0] ?? 0) + (first[1] ?? 0) * 256,
  );
  expect(received).toEqual(Array.from({ length: 10_000 }, (_, i) => i));
});

describe('a link that closes on purpose', () => {
  const PATIENT = { ...TEST_OPTIONS, drainMs: 600_000 };

  /** Starts a stream that never ends and a unary call. Returns the list of that call's results. */
  function startCalls(channel: MuxClient): string[] {
    const results: string[] = [];
    request(channel, '/silent');
    channel.sendUnary({
      ...{ method: '/held', metadata: EMPTY_METADATA, request: Uint8Array.of(1) },
      ...{ timeoutMs: null, writeSequence: null, callId: 0, isSent: false },
      onResponse: () => results.push('response'),
      onError: (_code, _text, origin) => results.push(origin),
    });
    return results;
  }

  test('at a gateway finishes its unary calls first', async () => {
    const { member, channel, dialling, events } = await linked(PATIENT);
    const results = startCalls(channel);
    await until(() => member.held.length > 0);
    dialling.close('the member was removed');
    await new Promise(setImmediate);
    member.held[0]?.();
    await until(() => events.includes('closed'));
    expect(results).toEqual(['response']);
  });

  test('at a member reports no leader, and finishes calls that have not even arrived', async () => {
    const { member, channel, frames, events } = await linked();
    const results = startCalls(channel);
    member.host.drain(PATIENT.drainMs, () => void member.close());
    await until(() => frames.at(-1)?.leaderId === 0n || results.length > 0);
    await until(() => member.held.length + results.length > 0);
    member.held[0]?.();
    await until(() => events.includes('closed'));
    expect(results).toEqual(['response']);
  });

  test.each(['gateway', 'member'])('at a %s does not wait forever', async (side) => {
    const { member, channel, dialling } = await linked({ ...TEST_OPTIONS, drainMs: 20 });
    const results = startCalls(channel);
    await until(() => member.held.length > 0);
    if (side === 'gateway') dialling.close('the member was removed');
    else member.host.drain(20, () => void member.close());
    await until(() => results.length > 0);
    expect(results).toEqual(['lost']);
  });
});

test('a member lists a gateway as ignoring it only while the gateway does', async () => {
  const { member, events } = await linked();
  const ignoresMember = (): boolean | undefined => member.host.gateways()[0]?.ignoresMember;
  expect(ignoresMember()).toBe(false);
  for (const leaderId of [IGNORED_LEADER, 1n, IGNORED_LEADER]) {
    member.leaderId = leaderId;
    member.host.changed();
    await until('the notice', () => ignoresMember() === (leaderId === IGNORED_LEADER));
  }
  expect(member.seen).toEqual([]);
  expect(events).toEqual(['up']);
});
