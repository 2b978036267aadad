import { NO_PROBE, type Probe } from '@conclave/base';

import { ClientVersions } from './client-version.js';

test('invented versions neither add labels without limit nor hide a real version', () => {
  const labels: unknown[] = [];
  const probe: Probe = {
    ...NO_PROBE,
    count: (_name, _by, each) => void labels.push(each?.['client_api_version']),
  };
  const versions = new ClientVersions(probe);
  const call = (version: string): void =>
    versions.seriesOf(new Map([['client-api-version', version]]), true)?.add(1);
  for (let i = 0; i < 1_000; i++) call(`3.${i + 20}.0`);
  call('3.6.9');
  expect(labels.at(-1)).toBe('3.6');
  expect(new Set(labels).size).toBe(66);
});
