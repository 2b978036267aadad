/**
 * Tests with promtool which alerts fire in each situation. A unit test of the metrics catalog
 * checks that the metrics in the rules exist.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { REPO_ROOT } from '../testing/paths.js';

const OBSERVE = join(REPO_ROOT, 'deploy/observe');
const withPromtool = testWithPrograms('promtool');

function promtool(...args: string[]): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`promtool ${args.join(' ')}:\n${stdout}${stderr}`);
}

withPromtool('the scrape configuration and the alert rules are accepted by Prometheus', () => {
  promtool('check', 'config', join(OBSERVE, 'prometheus.yml'));
});

withPromtool(
  'alerts fire when a member, the quorum, a gateway or a disk fails, and not before',
  () => {
    promtool('test', 'rules', join(OBSERVE, 'alerts.test.yml'));
  },
);
