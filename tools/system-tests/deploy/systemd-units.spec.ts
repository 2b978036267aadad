import { ROOT, readText } from '../../workspace/files.js';

// A network file system may be down, or keep its metadata in this cluster.
test.each(['deploy/systemd/conclave-node.service', 'deploy/linux/etcd.service'])(
  '%s waits for the network, but not for unrelated volumes',
  (file) => {
    expect(readText(ROOT, file).match(/^After=.*/gm)).toEqual(['After=network-online.target']);
  },
);
