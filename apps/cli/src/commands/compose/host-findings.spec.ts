import { compareNatsPeers } from './host-findings.js';
import { natsPeerId } from './nats-system.js';

test.each([
  ['a b c', 'a b c', []],
  ['a b', 'a b', []],
  ['a b c', 'a b c standby', []],
  ['a c', 'a b c', ['the NATS cluster does not include the host of b']],
  ['a c', 'a b c standby', ['the NATS cluster does not include the host of b']],
  ['a b c', 'a b', ['NATS has 3 servers, but the cluster has 2 members']],
])('three hosts with the NATS servers %s and the members %s', async (servers, names, expected) => {
  const hosts = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];
  const members = names
    .split(' ')
    .map((name, i) => ({ name, peerURLs: [`https://192.0.2.${i + 1}:2380`] }));
  const findings = await compareNatsPeers(servers.split(' ').map(natsPeerId), hosts, members);
  expect(findings.map(({ what }) => what)).toEqual(expected);
});
