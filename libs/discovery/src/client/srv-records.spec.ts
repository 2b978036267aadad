import { isIP } from 'node:net';
import { type SrvPorts, type SrvQuery, type SrvRecord, srvCluster } from './srv-records.js';

const ADDRESSES: Readonly<Record<string, readonly string[]>> = {
  'm1.example.org': ['10.0.0.1'],
  'm2.example.org': ['fd00::2', '10.0.0.2'],
  'm3.example.org': ['10.0.0.3'],
};

function dns(records: Readonly<Record<string, readonly SrvRecord[]>>): SrvPorts {
  return {
    resolveSrv: async (name) => {
      const found = records[name];
      if (found === undefined) {
        throw Object.assign(new Error(`querySrv ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
      }
      return found;
    },
    lookup: async (host) => {
      const addresses = isIP(host) === 0 ? ADDRESSES[host] : [host];
      if (addresses === undefined) throw new Error(`getaddrinfo ENOTFOUND ${host}`);
      return addresses;
    },
  };
}

const THREE = ['m1', 'm2', 'm3'].map((m) => ({ target: `${m}.example.org.`, port: 2380 }));

const QUERY: SrvQuery = {
  domain: 'example.org',
  serviceName: '',
  ownName: 'me',
  ownPeerURLs: ['http://10.0.0.2:2380'],
};

test.each([['http://10.0.0.2:2380'], ['http://[fd00::2]:2380'], ['http://m2.example.org:2380']])(
  'names the record that matches %s, and numbers the others',
  async (url) => {
    const query = { ...QUERY, ownPeerURLs: [url] };
    const { cluster } = await srvCluster(query, dns({ '_etcd-server._tcp.example.org': THREE }));
    expect(cluster).toBe(
      '0=http://m1.example.org:2380,me=http://m2.example.org:2380,1=http://m3.example.org:2380',
    );
  },
);

test('appends the service name, and uses https for TLS records', async () => {
  const query = { ...QUERY, serviceName: 'x', ownPeerURLs: ['https://m1.example.org:2380'] };
  const { cluster, errors } = await srvCluster(
    query,
    dns({ '_etcd-server-ssl-x._tcp.example.org': THREE.slice(0, 1) }),
  );
  expect(cluster).toBe('me=https://m1.example.org:2380');
  expect(errors).toEqual([
    'error querying DNS SRV records for _etcd-server-x ' +
      'querySrv ENOTFOUND _etcd-server-x._tcp.example.org',
  ]);
});

test("reports a scheme mismatch in the member's own record", async () => {
  const records = { '_etcd-server-ssl._tcp.example.org': THREE.slice(1, 2) };
  const { cluster, errors } = await srvCluster(QUERY, dns(records));
  expect(cluster).toBe('');
  expect(errors[0]).toContain('has scheme mismatch with expected peer http://10.0.0.2:2380');
});

test('skips a target that does not resolve', async () => {
  const records = [...THREE, { target: 'gone.example.org', port: 2380 }];
  const { cluster } = await srvCluster(QUERY, dns({ '_etcd-server._tcp.example.org': records }));
  expect(cluster.split(',')).toHaveLength(3);
});

test('can include a target that does not resolve', async () => {
  const records = [...THREE, { target: 'gone.example.org', port: 2380 }];
  const query = { ...QUERY, includeUnresolved: true };
  const found = await srvCluster(query, dns({ '_etcd-server._tcp.example.org': records }));
  expect(found.cluster).toContain('2=http://gone.example.org:2380');
  expect(found.isComplete).toBe(true);
});

test('reports the records as incomplete if one query times out', async () => {
  const resolveSrv = async (name: string): Promise<readonly SrvRecord[]> => {
    if (!name.includes('-ssl')) return THREE;
    throw Object.assign(new Error('querySrv ETIMEOUT'), { code: 'ETIMEOUT' });
  };
  expect((await srvCluster(QUERY, { ...dns({}), resolveSrv })).isComplete).toBe(false);
});

test.each(['http', 'https'])(
  'uses %s for members that are listed under both schemes',
  async (scheme) => {
    const records = {
      '_etcd-server._tcp.example.org': THREE,
      '_etcd-server-ssl._tcp.example.org': THREE,
    };
    const { cluster } = await srvCluster(
      { ...QUERY, ownPeerURLs: [`${scheme}://10.0.0.2:2380`] },
      dns(records),
    );
    expect(cluster).toBe(
      `0=${scheme}://m1.example.org:2380,me=${scheme}://m2.example.org:2380,1=${scheme}://m3.example.org:2380`,
    );
  },
);
