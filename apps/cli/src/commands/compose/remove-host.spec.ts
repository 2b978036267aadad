import { removeHost } from './remove-host.js';

/** A host whose member and NATS server are both named `a`. */
function setUp() {
  const state = { members: [{ ID: 1n, name: 'a' }], servers: new Set(['a']), isNatsUp: true };
  const remove = (name: string): Promise<void> =>
    removeHost(name, state.members, {
      removeMember: async (id) => (state.members = state.members.filter(({ ID }) => ID !== id)),
      async removeNatsServer() {
        if (!state.isNatsUp) throw new Error('timeout');
        return state.servers.delete(name);
      },
      print: () => undefined,
    });
  return { state, remove, left: () => [state.members.length, state.servers.size] };
}

test('a mistyped name fails and removes nothing', async () => {
  const { remove, left } = setUp();
  await expect(remove('b')).rejects.toThrow('no member or NATS server is named b');
  expect(left()).toEqual([1, 1]);
});

test('a second run completes an interrupted removal', async () => {
  const { state, remove, left } = setUp();
  state.isNatsUp = false;
  await expect(remove('a')).rejects.toThrow('run this again');
  expect(left()).toEqual([0, 1]);
  state.isNatsUp = true;
  await remove('a');
  expect(left()).toEqual([0, 0]);
  await expect(remove('a')).rejects.toThrow('unless the host was already removed');
});

test('a member without a NATS server is removed', async () => {
  const { state, remove, left } = setUp();
  state.servers.clear();
  await remove('a');
  expect(left()).toEqual([0, 0]);
});

test('a removal that would end the quorum leaves NATS alone, and explains the refusal', async () => {
  const ports = {
    removeMember: () => Promise.reject(new Error('etcdserver: unhealthy cluster')),
    removeNatsServer: jest.fn(),
    print: jest.fn(),
  };
  await expect(removeHost('a', [{ ID: 1n, name: 'a' }], ports)).rejects.toThrow('no quorum');
  expect(ports.removeNatsServer).not.toHaveBeenCalled();
});
