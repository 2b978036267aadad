/** `npm run kubeadm:test`: tests the image and the migration with kubeadm. See docs/guides/operators/kubeadm.md. */
import { UsageError, defineCommand, exitAfter, log, messageOf, selection } from '../../command.js';
import { KubeadmCluster, buildImages } from './cluster.js';
import { SCENARIOS } from './scenarios.js';

const command = defineCommand(
  'Tests Conclave as the etcd pod of kubeadm clusters, in privileged Docker containers',
  {
    kubernetes: [[], "folder with Kubernetes' programs; repeat it, oldest first, to upgrade"],
    etcd: ['', 'folder with etcd and etcdutl, 3.6 or later'],
    megabytes: [1000, 'size of the data in the scenario migrate'],
    only: ['', `scenarios, among ${Object.keys(SCENARIOS).join(', ')} (all)`],
    keep: [false, 'keep the containers of a failed scenario'],
  },
  async ({ kubernetes, etcd, megabytes, only, keep }) => {
    const names = selection('only', only, Object.keys(SCENARIOS));
    if (kubernetes.length === 0 || etcd === '')
      throw new UsageError('--kubernetes and --etcd are required');
    const cluster = new KubeadmCluster(await buildImages(kubernetes, etcd));
    log('built the images');
    if (!keep) process.once('exit', cluster.remove);
    for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
    for (const name of names) {
      await SCENARIOS[name]!(cluster, megabytes).catch(async (error: unknown) => {
        for (const node of cluster.nodes) {
          console.error(await node.sh('tail -v /var/log/pods/*_etcd-*/*/*.log').catch(messageOf));
        }
        throw error;
      });
      cluster.remove();
      log(`${name}: passed`);
    }
  },
);
exitAfter(command.run('npm run kubeadm:test --', process.argv.slice(2)));
