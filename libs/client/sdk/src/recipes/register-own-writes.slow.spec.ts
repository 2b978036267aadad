/** A program changes its registered key without `update()`. Time is virtual. */
import { type Client, type Registration, del, prefix, put, when } from '../index.js';
import { Simulation } from '../testing/simulation.js';

const KEY = 'service/1';

let simulation: Simulation;
let client: Client;
let other: Client;
let registration: Registration;
let errors: unknown[];

beforeAll(async () => {
  simulation = await Simulation.start(1);
  [client, other] = [simulation.client({ prefix: 'app/' }), simulation.client({ prefix: 'app/' })];
});
beforeEach(async () => {
  errors = [];
  const onError = (error: unknown): void => void errors.push(error);
  registration = await simulation.settle(client.register(KEY, 'serving', { onError }));
  await simulation.run(300);
});
afterEach(() => simulation.settle(registration.unregister()));
afterAll(() => simulation.close());

/** Returns the value once the registration has had the time to react. */
async function valueAfter(change: Promise<unknown>): Promise<string | undefined> {
  await simulation.settle(change);
  await simulation.run(1_000);
  return (await simulation.settle(other.kv.get(KEY)))?.text();
}

test.each<[string, () => Promise<unknown>]>([
  ['delete()', () => client.kv.delete(KEY)],
  ['a range', () => client.kv.delete(prefix(''))],
  ['a transaction', () => client.kv.txn({ if: [when(KEY).isMissing()], else: [del(KEY)] })],
  ['a namespace', () => client.namespace('service/').kv.delete('1')],
])('a key that is deleted through %s stays deleted until update()', async (_name, remove) => {
  expect(await valueAfter(remove())).toBeUndefined();
  expect(await valueAfter(registration.update('back'))).toBe('back');
  expect(await valueAfter(other.kv.delete(KEY))).toBe('back');
  expect(errors).toEqual([]);
});

test('a delete in the branch that did not run has no effect', async () => {
  await valueAfter(client.kv.txn({ if: [when(KEY).isMissing()], do: [del(KEY)] }));
  expect(await valueAfter(other.kv.delete(KEY))).toBe('serving');
});

test("a put is not a conflict, but another client's put after it is", async () => {
  expect(await valueAfter(client.kv.put(KEY, 'draining'))).toBe('draining');
  expect(await valueAfter(client.kv.txn({ do: [put(KEY, 'drained')] }))).toBe('drained');
  expect(errors).toEqual([]);
  expect(await valueAfter(other.kv.put(KEY, 'foreign'))).toBe('foreign');
  expect(errors).toMatchObject([{ code: 'taken' }]);
});

test('a delete stays in effect if its response is lost', async () => {
  const lossy = simulation.client({ prefix: 'lossy/' }, 0.3);
  const names = Array.from({ length: 12 }, (_, i) => `${i}`);
  await simulation.settle(Promise.all(names.map((name) => lossy.register(name, ''))), 30_000);
  await simulation.run(1_000);
  await simulation.settle(Promise.all(names.map((name) => lossy.kv.delete(name))), 30_000);
  await simulation.run(2_000);
  expect(await simulation.settle(simulation.client().kv.count(prefix('lossy/')))).toBe(0);
});
