/** Tests each operation that Conclave uses, on small objects of its own. */
import { randomBytes, randomUUID } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { ObjectError, type ObjectStore } from './object-store.js';

export interface CheckResult {
  readonly name: string;
  readonly result: 'ok' | 'warning' | 'failed' | 'skipped';
  /** Empty if there is nothing to add. */
  readonly detail: string;
}

/** More than one, so that the listing needs several pages. */
const OBJECTS = 3;
/** Retention needs the store's clock and the leader's to agree. */
const CLOCK_SKEW_MS_MAX = 900_000;

/** Returns a warning or null, and throws if the check fails. */
type Check = () => Promise<string | null>;

export function runCheck(name: string, run: Check): Promise<CheckResult> {
  return run().then(
    (warning) => ({ name, result: warning === null ? 'ok' : 'warning', detail: warning ?? '' }),
    (error: Error) => ({ name, result: 'failed', detail: error.message }),
  );
}

export async function checkStore(store: ObjectStore, signal: AbortSignal): Promise<CheckResult[]> {
  const results: CheckResult[] = [];
  for (const [name, check] of Object.entries(checksOf(store, signal))) {
    const isBlocked = results[0]?.result === 'failed';
    results.push(isBlocked ? { name, result: 'skipped', detail: '' } : await runCheck(name, check));
  }
  return results;
}

/** Each check uses the objects that the earlier ones have left. */
function checksOf(store: ObjectStore, signal: AbortSignal): Record<string, Check> {
  const prefix = `checks/${randomUUID()}-`;
  const names = Array.from({ length: OBJECTS }, (_, i) => prefix + i);
  const [first = ''] = names;
  const absent = `${prefix}absent`;
  const [body, otherBody] = [randomBytes(32), randomBytes(32)];
  const listed = async (after = ''): Promise<string> =>
    (await store.list(prefix, { after, signal, pageSize: 1 })).map(({ name }) => name).join();
  const holds = async (bytes: Buffer, offset = 0): Promise<null> =>
    expectThat(
      bytes.equals(await buffer(store.read(first, signal, offset))),
      'the content differs',
    );
  return {
    async write() {
      for (const name of names) await store.create(name, body, signal);
      return null;
    },
    read: () => holds(body),
    'resumed read': () =>
      holds(body.subarray(1), 1).catch(
        ({ message }: Error) => `${message}; a restore fails if a connection breaks`,
      ),
    async 'read of a missing object'() {
      const result = await buffer(store.read(absent, signal)).catch((error: unknown) => {
        if (!(error instanceof ObjectError)) throw error;
      });
      return expectThat(result === undefined, 'the store returned content');
    },
    async list() {
      expectThat(
        (await listed()) === names.join(),
        'the listing lacks objects that were just written',
      );
      return expectThat((await listed(first)) === names.slice(1).join(), 'a later page is wrong');
    },
    async clock() {
      const modifiedMs = (await store.list(first, { limit: 1, signal }))[0]?.modifiedMs ?? 0;
      if (Math.abs(modifiedMs - Date.now()) <= CLOCK_SKEW_MS_MAX) return null;
      return `a new object is dated ${new Date(modifiedMs).toISOString()}; retention depends on these times`;
    },
    async 'conditional write'() {
      const wasReplaced = await store.create(first, body, signal);
      return wasReplaced
        ? 'not supported; two clusters that start together could share a URL'
        : null;
    },
    overwrite: () =>
      store.replace(first, otherBody, signal).then(
        () => holds(otherBody),
        ({ message }: Error) => `${message}; only \`backup rekey\` needs this`,
      ),
    async delete() {
      // Also after an interruption, so that nothing is left behind.
      for (const name of names) await store.delete(name);
      expectThat((await listed()) === '', 'the listing still has the deleted objects');
      return store.keepsVersions === true
        ? 'the bucket keeps deleted objects as versions; add a lifecycle rule for noncurrent versions'
        : null;
    },
    'delete of a missing object': () => store.delete(absent, signal).then(() => null),
  };
}

function expectThat(isTrue: boolean, problem: string): null {
  if (!isTrue) throw new Error(problem);
  return null;
}
