/** Certificate expiry in the console, through a gateway that has its own certificate. */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ConsolePage } from '../testing/console/console-page.js';
import { freePorts } from '../testing/ports.js';
import { isReady, until } from '../testing/process.js';
import { TestCluster } from '../testing/cluster/cluster.js';

const withBrowser = testWithPrograms('chromium');

/** Starts a gateway that does not require client certificates, which the browser lacks. */
async function openGateway(cluster: TestCluster): Promise<string> {
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const gateway = cluster.spawnGateway('g2', url, cluster.pki.openServerFlags('g1'));
  await until('the gateway serves', () => isReady(gateway));
  return url;
}

withBrowser(
  'shows the days until the certificates of the members and the gateway expire',
  async () => {
    const cluster = await TestCluster.start({ members: 2, gateways: 1, tls: 'per-process' });
    const url = await openGateway(cluster);
    const page = await ConsolePage.open(url, 'members');
    try {
      await page.waitForText('for peers');
      // The earlier expiry is first, and a server's two certificates may be issued in different seconds.
      const both =
        /(for clients 1 day left\s+for peers|for peers 1 day left\s+for clients) 1 day left/;
      for (const name of ['m1', 'm2', 'This gateway']) {
        await page.waitForText(new RegExp(`${name}\\s+${both.source}`));
      }
      await page.click('How to renew certificates');
      await page.waitForText('conclavectl certs renew DIR');
      await page.saveScreenshots('members-secure');
      expect(await page.violations()).toEqual([]);
      await page.goTo('backups');
      await page.waitForText('Scheduled backups are not configured');
      await page.click('How to restore a backup');
      await page.waitForText('conclavectl recover restore FILE');
      expect(await page.violations()).toEqual([]);
      await page.close();
    } finally {
      await cluster.stop();
    }
  },
);
