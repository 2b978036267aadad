/** Uses the discovery service's web page in a browser while an etcd cluster forms. */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { Browser } from '../testing/console/browser.js';
import { DiscoveryEnvironment, http } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { healthy, until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');
const MARKUP = '<img><script>document.title + 1</script>';

describe('the page of the discovery service', () => {
  let environment: DiscoveryEnvironment;
  let browser: Browser | null = null;
  let base = '';

  beforeEach(async () => {
    environment = new DiscoveryEnvironment();
    const [port = 0] = await freePorts(1);
    base = `http://127.0.0.1:${port}`;
  });

  afterEach(async () => {
    await browser?.close();
    browser = null;
    await environment.stop();
  });

  const text = (id: string): Promise<string> =>
    (browser as Browser).evaluate(`document.getElementById('${id}')?.textContent ?? ''`);
  const shows = (id: string, part: string): Promise<void> =>
    until(`#${id} shows ${JSON.stringify(part)}`, async () => (await text(id)).includes(part));

  withBrowser(
    'creates a token, and shows three etcd members registering without a reload',
    async () => {
      await environment.startDiscovery(Number(new URL(base).port));
      browser = await Browser.open(`${base}/`);
      await browser.evaluate(`document.querySelector('#create button').click()`);
      await shows('state', '0 of 3 members');
      const token = await browser.evaluate<string>(`location.pathname.replace('/ui/', '')`);
      expect(token).toMatch(/^[0-9a-f]{32}$/);
      expect(await text('command')).toContain(`--discovery ${base}/${token}`);
      await browser.evaluate('window.isSame = true');
      const members = [];
      for (const [i, name] of ['n1', 'n2', 'n3'].entries()) {
        members.push(
          await environment.startMember('etcd', name, ['--discovery', `${base}/${token}`]),
        );
        await shows('state', i < 2 ? `${i + 1} of 3 members` : 'Complete: 3 of 3');
        await shows('members', `${name}${members[i]?.peerUrl}`);
      }
      expect(await text('command')).toMatch(/^conclavectl member add/);
      await healthy(members);
      expect(await browser.evaluate('window.isSame')).toBe(true);
      expect(await browser.evaluate('document.title')).toBe('3/3 – Conclave discovery');
      expect(browser.errors).toEqual([]);
    },
  );

  withBrowser(
    'renders registrations as text, survives a service restart, and reports a deleted token',
    async () => {
      const port = Number(new URL(base).port);
      const service = await environment.startDiscovery(port);
      await http('PUT', `${base}/some-cluster/_config/size`, 'value=2');
      browser = await Browser.open(`${base}/ui/some-cluster`);
      await shows('state', '0 of 2 members');
      const value = `value=${encodeURIComponent(`${MARKUP}=http://127.0.0.1:1`)}`;
      expect((await http('PUT', `${base}/some-cluster/1?prevExist=false`, value)).status).toBe(201);
      await shows('state', '1 of 2 members');
      expect(await browser.evaluate(`document.querySelectorAll('#members img').length`)).toBe(0);
      expect(await text('members')).toContain(MARKUP);
      await service.stop('SIGKILL');
      await shows('trouble', 'is unreachable. Retrying');
      await environment.startDiscovery(port);
      await until('it follows again', async () => (await text('trouble')) === '');
      await http('PUT', `${base}/some-cluster/2?prevExist=false`, 'value=n2=http://127.0.0.1:2');
      await shows('state', 'Complete: 2 of 2');
      await http('PUT', `${base}/twin-members/_config/size`, 'value=2');
      for (const id of [1, 2]) {
        await http(
          'PUT',
          `${base}/twin-members/${id}?prevExist=false`,
          `value=n=http://127.0.0.1:${id}`,
        );
      }
      await browser.goTo(`${base}/ui/twin-members`);
      await shows('app', 'The cluster cannot start: more than one member has the name n');
      expect(await text('state')).not.toContain('Complete');
      await browser.goTo(`${base}/ui/nobody-made-this`);
      await shows('trouble', 'Token not found');
    },
  );
});
