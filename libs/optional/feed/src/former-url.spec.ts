import { checkRecord } from './stream-ownership.js';

test('a restored member with a derived address owns the stream of its default URL', () => {
  const members = [{ id: 2n, name: 'default', peerURLs: ['http://192.0.2.10:2380'] }];
  const formerPeerUrl = 'http://localhost:2380';
  const facts = {
    stream: 'S',
    servers: [],
    cluster: '2',
    members,
    record: `1=default\n${formerPeerUrl}`,
    timeline: undefined,
  };
  expect(() => checkRecord({ ...facts, formerPeerUrl })).not.toThrow();
  expect(() => checkRecord(facts)).toThrow('another cluster');
  expect(() => checkRecord({ ...facts, formerPeerUrl, record: 'http://192.0.2.9:2380' })).toThrow(
    'another cluster',
  );
});
