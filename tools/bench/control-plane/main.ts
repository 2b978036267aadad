/** `npm run bench:control-plane`. */
import { Cluster, SERVER_FLAGS, programsOf } from '../cluster.js';
import { RESULT_FLAGS, figuresText, measureOrPublish } from '../page.js';
import { defineCommand, exitAfter, log } from '../../command.js';
import { CONTROL_PLANE, SCENARIO, table } from './report.js';
import { runTrial } from './trial.js';

/** As kubeadm sets them. */
const FLAGS = [
  '--client-cert-auth',
  '--peer-client-cert-auth',
  '--snapshot-count=10000',
  '--watch-progress-notify-interval=5s',
];

const command = defineCommand(
  'Measures the Kubernetes control plane on PATH with simulated nodes, on three members',
  {
    ...SERVER_FLAGS,
    ...RESULT_FLAGS,
    peer: ['', 'An etcd program to compare with, 3.6 or later'],
    nodes: [1000, 'Simulated nodes'],
    pods: [2000, 'Pods'],
    warmUpSeconds: [60, 'Duration of the steady load before it is measured'],
    seconds: [30, 'Duration of the measured steady load'],
    rounds: [3, 'Runs of each store, in alternating order'],
  },
  (options) =>
    measureOrPublish(CONTROL_PLANE, options, async (file) => {
      const programs = programsOf(options);
      const { nodes, pods, seconds } = options;
      for (let round = 0; round < options.rounds; round++) {
        for (const program of round % 2 === 0 ? programs : programs.toReversed()) {
          const configured = { ...program, flags: [...FLAGS, ...program.flags] };
          const figures = await Cluster.run(configured, { members: 3, tls: true }, (store) =>
            runTrial(store, options),
          );
          log(`${program.name}: ${figuresText(figures)}`);
          file.record(SCENARIO, { x: null, nodes, pods, seconds }, program.name, figures);
        }
      }
      return table(file.results);
    }),
);
exitAfter(command.run('npm run bench:control-plane --', process.argv.slice(2)));
