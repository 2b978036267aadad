import { compareNatsPeers } from './host-findings.js';
import { natsPeerId } from './nats-system.js';

test.each([
  ['a b c', 'a b c', []],
  ['a b', 'a b', []],
  ['a b c', 'a b c standby', []],
  ['a c', 'a b c', ['the NATS cluster does not include the host of b']],
  ['a b c', 'a b', ['NATS has 3 servers, but the cluster has 2 members']],
])('three hosts with the NATS servers %s and the members %s', (servers, names, expected) => {
  const members = names.split(' ').map((name) => ({ name, peerURLs: [] }));
  const findings = compareNatsPeers(servers.split(' ').map(natsPeerId), 3, members);
  expect(findings.map(({ what }) => what)).toEqual(expected);
});
