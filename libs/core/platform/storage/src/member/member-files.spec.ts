import { clusterId, memberId } from './member-files.js';

test("the default configuration yields etcd's default IDs", () => {
  const id = memberId(['http://localhost:2380'], 'etcd-cluster');
  expect(id.toString(16)).toBe('8e9e05c52164694d');
  expect(clusterId([id]).toString(16)).toBe('cdf818194e3a8c32');
});
