import { GatewayLink } from '@conclave/wire';
import { gatewayRows } from './gateway-rows.js';

test('gateways with the same name stay distinct', () => {
  const link = (instance: bigint, address = 'h'): GatewayLink =>
    GatewayLink.create({ instance, name: 'gateway', address });
  const rows = gatewayRows([
    { name: 'm1', response: { gateways: [link(7n), link(8n)] } },
    { name: 'm2', response: { gateways: [link(7n, 'other')] } },
  ]);
  expect(rows.map(({ addresses, members }) => `${addresses.join()} ${members.join()}`)).toEqual([
    'h,other m1,m2',
    'h m1',
  ]);
});
