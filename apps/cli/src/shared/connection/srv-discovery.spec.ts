import { Output } from '../terminal/output.js';
import { withDiscovered } from './srv-discovery.js';

const ERR = new Output(2);

/** Returns the resulting arguments, given the SRV records as ports by name. */
function found(line: string, records: Readonly<Record<string, number>>, environment = {}) {
  return withDiscovered(line.split(' '), environment, ERR, async (name) => {
    const port = records[name];
    if (port === undefined) throw new Error(`no ${name}`);
    return [{ name: 'a.example.', port }];
  });
}

const BOTH = { '_etcd-client._tcp.example': 1, '_etcd-client-ssl._tcp.example': 2 };

test('uses the endpoints from the records, TLS endpoints first', async () => {
  const line = await found('get a -d example -- b', BOTH);
  expect(line.join(' ')).toBe(
    'get a -d example --endpoints=https://a.example:2,http://a.example:1 -- b',
  );
  const environment = { ETCDCTL_DISCOVERY_SRV: 'example', ETCDCTL_DISCOVERY_SRV_NAME: 'x' };
  const named = await found('get a', { '_etcd-client-x._tcp.example': 3 }, environment);
  expect(named.at(-1)).toBe('--endpoints=http://a.example:3');
});

test('omits endpoints without TLS if --insecure-discovery is false', async () => {
  const line = await found('get --discovery-srv=example --insecure-discovery=false a', BOTH);
  expect(line.at(-1)).toBe('--endpoints=https://a.example:2');
});

test('reports a domain without records', async () => {
  await expect(found('get a -d other', BOTH)).rejects.toThrow(
    'error querying DNS SRV records for _etcd-client-ssl no _etcd-client-ssl._tcp.other',
  );
});
