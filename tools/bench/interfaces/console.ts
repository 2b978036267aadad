/** The first load of the console's Keys page, in a browser context with an empty cache. */
import { deepEqual } from 'node:assert/strict';
import { Browser } from '../../../apps/e2e/src/testing/console/browser.js';
import { until } from '../../../apps/e2e/src/testing/process.js';
import { Cluster } from '../cluster.js';
import { whole } from '../page.js';
import { OURS } from '../results.js';
import { type Job, fillKeys, sampled } from './job.js';

/** Runs in the page. Resolves with the time from the navigation to the first frame that has a key. */
const TIMER = `window.keysShown = new Promise(function check(resolve) {
  if (document.querySelector('[role=treeitem] a')) resolve(performance.now());
  else requestAnimationFrame(() => check(resolve));
})`;

async function firstLoadMs(url: string, keys: number): Promise<number> {
  const browser = await Browser.open(null);
  await browser.command('Page.addScriptToEvaluateOnNewDocument', { source: TIMER });
  await browser.goTo(`${url}/console/#/keys`);
  const ms = await browser.evaluate<number>('keysShown');
  const hasCount = `/\\b${whole(keys)} keys/.test(document.body.innerText)`;
  await until(`the console shows ${keys} keys`, () => browser.evaluate<boolean>(hasCount));
  deepEqual(browser.errors, []);
  await browser.close();
  return ms;
}

export const CONSOLE_JOB: Job = {
  title: 'First load of the console',
  sizes: [100, 100_000],
  unit: 'keys',
  run: (size, program, compare) =>
    Cluster.run(program, { members: 1 }, async ({ first: { clientUrl, process } }) => {
      await fillKeys(clientUrl, size);
      await compare({ [OURS]: sampled([process.pid], 1, () => firstLoadMs(clientUrl, size)) });
    }),
};
