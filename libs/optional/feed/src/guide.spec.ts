/** The guide must show the same consumer as docs/examples, which the e2e tests run. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const docs = join(__dirname, '../../../../docs');

test('the guide shows the example consumer verbatim', () => {
  const manual = readFileSync(join(docs, 'guides/developers/change-feed.md'), 'utf8');
  const shown = /```js\n([\s\S]*?)```\n/.exec(manual)?.[1];
  expect(shown).toBe(readFileSync(join(docs, 'examples/feed-consumer.mjs'), 'utf8'));
});
