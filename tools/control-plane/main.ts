/** `npm run bench:control-plane`: prints a table for docs/reference/benchmarks.md. */
import { Cluster, SERVER_FLAGS, conclaveProgram, etcdProgram } from '../bench/cluster.js';
import { cell, digits, figuresText, head, row, whole } from '../bench/page.js';
import { OURS, type Point, figureOf } from '../bench/results.js';
import { defineCommand, exitAfter, log } from '../command.js';
import { runTrial } from './trial.js';

/** As kubeadm sets them. */
const FLAGS = [
  '--client-cert-auth',
  '--peer-client-cert-auth',
  '--snapshot-count=10000',
  '--watch-progress-notify-interval=5s',
];

const format = (n: number): string => (Number.isInteger(n) ? whole(n) : digits(n));

const command = defineCommand(
  'Measures the Kubernetes control plane on PATH with simulated nodes, on three members',
  {
    ...SERVER_FLAGS,
    peer: ['', 'An etcd program to compare with, 3.6 or later'],
    nodes: [1000, 'Simulated nodes'],
    pods: [2000, 'Pods'],
    seconds: [20, 'Duration of the steady load'],
    rounds: [2, 'Runs of each store, in alternating order'],
  },
  async (options) => {
    const programs = [conclaveProgram(options), ...(options.peer ? [etcdProgram(options)] : [])];
    const point: Point = { x: null, runs: {} };
    for (let round = 0; round < options.rounds; round++) {
      for (const program of round % 2 === 0 ? programs : programs.toReversed()) {
        const configured = { ...program, flags: [...FLAGS, ...program.flags] };
        const figures = await Cluster.run(configured, { members: 3, tls: true }, (store) =>
          runTrial(store, options),
        );
        log(`${program.name}: ${figuresText(figures)}`);
        (point.runs[program.name] ??= []).push(figures);
      }
    }
    const names = Object.keys(point.runs);
    const rows = Object.keys(point.runs[OURS]![0]!).map((figure) =>
      row(figure, ...names.map((name) => cell(figureOf(point, name, figure), format))),
    );
    console.log([...head('', ...names), ...rows].join('\n'));
  },
);
exitAfter(command.run('npm run bench:control-plane --', process.argv.slice(2)));
