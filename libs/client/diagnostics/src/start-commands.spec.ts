import { startCommandLines } from './start-commands.js';
import { memberOf } from './testing/members.js';

const START = { name: 'n4', dataDirectory: 'n4.etcd', clientURLs: 'http://h4:2379' };

test('lists all members and quotes arguments for the shell', () => {
  const others = [memberOf(1), memberOf(2, { member: { name: "n2; echo 'x'" } })];
  const added = memberOf(4, { member: { name: '' } }).member;
  const members = [added, ...others.map(({ member }) => member)];
  expect(startCommandLines(START, added, members).join('\n')).toBe(
    `conclave-node --name n4 --data-dir n4.etcd \\
  --listen-peer-urls http://10.0.0.4:2380 --initial-advertise-peer-urls http://10.0.0.4:2380 \\
  --listen-client-urls http://LISTEN_IP:2379 --advertise-client-urls http://h4:2379 \\
  --initial-cluster 'n4=http://10.0.0.4:2380,n1=http://10.0.0.1:2380,n2; echo '\\''x'\\''=http://10.0.0.2:2380' \\
  --initial-cluster-state existing`,
  );
});
