import type { lookup as systemLookup } from 'node:dns';
import { type LookupFunction, isIP } from 'node:net';
import { NO_CALL } from '@conclave/base';
import { NamedChannel } from './named-channel.js';

/** A channel to a name with these addresses. `dial` returns the order in which a connection tries them. */
function channelTo(addresses: string[]) {
  const closed = jest.fn();
  let lookup: LookupFunction;
  const resolve = (_host: string, _options: object, done: (...result: unknown[]) => void): void =>
    done(
      null,
      addresses.map((address) => ({ address, family: isIP(address) })),
    );
  const channel = new NamedChannel(
    (own) => {
      lookup = own;
      return { open: () => NO_CALL, close: closed };
    },
    resolve as typeof systemLookup,
  );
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
