import { decodeUtf8, jsonText } from '@conclave/base';
import { encodeEvent } from './event-json.js';
import { V2Listing } from './listing.js';
import { V2Node } from './node.js';

/** Its length is odd, so slices end at every position, also inside the surrogate pair. */
const PATTERN = '<"\u2028é\u{1f600}a';

describe.each([1, 10_000])('a value of %d repetitions', (count) => {
  const value = PATTERN.repeat(count);
  const indexes = { modifiedIndex: 2, createdIndex: 1 };

  test('is encoded in an event', () => {
    const node = { path: '/k', isDir: false, value, expires: 0n, created: 1, modified: 2 };
    const expiring = { ...node, expires: 5_000_000_000n };
    expect(decodeUtf8(encodeEvent('set', expiring, node, 1n))).toBe(
      jsonText({
        action: 'set',
        node: { key: '/k', value, expiration: '1970-01-01T00:00:05Z', ttl: 5, ...indexes },
        prevNode: { key: '/k', value, ...indexes },
      }),
    );
  });

  test('is encoded in a listing', () => {
    const root = new V2Node('', null, null, 0);
    for (const name of 'ba') root.children!.set(name, new V2Node(name, root, value, 1, 2));
    const nodes = ['/a', '/b'].map((key) => ({ key, value, ...indexes }));
    expect(list(root)).toBe(jsonText({ action: 'get', node: { dir: true, nodes } }));
    expect(list(root.children!.get('a')!)).toBe(jsonText({ action: 'get', node: nodes[0] }));
  });
});

function list(node: V2Node): string {
  const tasks: (() => void)[] = [];
  const scheduler = { yieldTo: (task: () => void) => void tasks.push(task) };
  const options = { isRecursive: true, isSorted: true, nowNs: 1n };
  let text = '';
  new V2Listing(options, scheduler, (bytes) => (text = decodeUtf8(bytes as Uint8Array))).start(
    node,
  );
  for (const task of tasks) task();
  return text;
}
