import { networkBytes } from './process-metrics.js';

test('finds the network byte counters by column name', () => {
  const netstat =
    'TcpExt: SyncookiesSent InOctets\nTcpExt: 1 2\n' +
    'IpExt: InNoRoutes InOctets OutOctets\nIpExt: 0 1234 567\n';
  expect(networkBytes(netstat)).toEqual({ received: 1_234, sent: 567 });
  expect(networkBytes('')).toEqual({ received: 0, sent: 0 });
});
