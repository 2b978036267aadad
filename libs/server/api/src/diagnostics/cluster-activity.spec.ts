import { Status } from '@conclave/base';
import { SecuredBench } from '../testing/secured-bench.js';

const EVENTS = '/conclave.Insight/Events';
const GATEWAYS = '/conclave.Insight/Gateways';

test('any user may read the events, but only root may list the gateways', () => {
  const bench = new SecuredBench().enable();
  const [ann, root] = [bench.loginAs('ann'), bench.loginAs('root')];
  expect(bench.call(EVENTS, {}).ended?.code).not.toBe(Status.OK);
  expect(bench.call(EVENTS, {}, ann).ended?.code).toBe(Status.OK);
  expect(bench.call(GATEWAYS, {}, ann).ended?.code).toBe(Status.PERMISSION_DENIED);
  expect(bench.ok(GATEWAYS, {}, root)).toMatchObject({ gateways: [{ name: 'g1' }] });
});
