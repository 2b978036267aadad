import type { lookup as systemLookup } from 'node:dns';
import { type LookupFunction, isIP } from 'node:net';
import { NO_CALL } from '@conclave/base';
import { Client } from '../index.js';
import { ScriptedEndpoints } from '../testing/scripted-channel.js';
import { NamedChannel } from './named-channel.js';

function resolverOf(addresses: readonly string[]): typeof systemLookup {
  const resolve = (_host: string, _options: object, done: (...result: unknown[]) => void): void =>
    done(
      null,
      addresses.map((address) => ({ address, family: isIP(address) })),
    );
  return resolve as typeof systemLookup;
}

/** A channel to a name with these addresses. `dial` returns the order in which a connection tries them. */
function channelTo(addresses: string[]) {
  const closed = jest.fn();
  let lookup: LookupFunction;
  const channel = new NamedChannel((own) => {
    lookup = own;
    return { open: () => NO_CALL, close: closed };
  }, resolverOf(addresses));
  const dial = (all = true): string => {
    let order = '';
    lookup('conclave', { all }, (_error, found) => {
      order = typeof found === 'string' ? found : found.map(({ address }) => address).join();
    });
    return order;
  };
  return { channel, closed, dial };
}

test('each connection begins with the address that was tried least recently', () => {
  const addresses = ['10.0.0.1', '::1', '10.0.0.2', '10.0.0.3'];
  const { channel, closed, dial } = channelTo(addresses);
  expect(dial()).toBe('10.0.0.1,10.0.0.2,10.0.0.3,::1');
  channel.leave();
  expect(closed).toHaveBeenCalledTimes(1);
  addresses.reverse();
  expect([dial(false), dial(false), dial(false)]).toEqual(['10.0.0.2', '10.0.0.3', '10.0.0.1']);
});

test('one server with an address of each family keeps its connection and its order', () => {
  const { channel, closed, dial } = channelTo(['::1', '127.0.0.1']);
  expect([dial(), dial()]).toEqual(['::1,127.0.0.1', '::1,127.0.0.1']);
  channel.leave();
  expect(closed).not.toHaveBeenCalled();
});

test('a closed channel stays closed', () => {
  const { channel, closed, dial } = channelTo(['10.0.0.1', '10.0.0.2']);
  dial();
  channel.close();
  channel.leave();
  expect(closed).toHaveBeenCalledTimes(1);
});

describe.each<[string, (client: Client) => Promise<unknown>]>([
  ['read', (client) => client.kv.get('a')],
  ['write', (client) => client.kv.put('a', '1')],
])('a %s through a name with two addresses', (_, call) => {
  beforeEach(() => void jest.useFakeTimers({ doNotFake: ['queueMicrotask'] }));
  afterEach(() => void jest.useRealTimers());

  /** Returns the addresses that received the call, and its outcome. */
  async function callWhile(isSilent: (method: string) => boolean): Promise<object> {
    const servers = new ScriptedEndpoints();
    const dial = (): NamedChannel =>
      new NamedChannel(
        (lookup) => {
          let address = '';
          lookup('conclave', {}, (_error, found) => (address = found as string));
          return servers.dial(address);
        },
        resolverOf(['10.0.0.1', '10.0.0.2']),
      );
    const client = new Client({ endpoints: 'conclave', dial, exactlyOnce: true });
    await call(client);
    servers.calls.length = 0;
    servers.reply = ({ url, method }) =>
      url === '10.0.0.1' && isSilent(method) ? 'silence' : { response: {} };
    const outcome = call(client).then(
      () => 'ok',
      ({ code }: { code: string }) => code,
    );
    await jest.advanceTimersByTimeAsync(5_000);
    client.close();
    return { outcome: await outcome, addresses: [...new Set(servers.urls)] };
  }

  test('moves to the second if the first is frozen', async () => {
    expect(await callWhile(() => true)).toEqual({
      outcome: 'ok',
      addresses: ['10.0.0.1', '10.0.0.2'],
    });
  });

  test('stays on a slow server that passes health checks', async () => {
    expect(await callWhile((method) => !method.includes('Health'))).toEqual({
      outcome: 'timeout',
      addresses: ['10.0.0.1'],
    });
  });
});
