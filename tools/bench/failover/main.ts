/** The `failover` command: what clients of the surviving members see when the leader is lost. */
import { type Options, defineCommand, selection } from '../../command.js';
import { Cluster, SERVER_FLAGS, STORE_FLAGS, programsOf } from '../cluster.js';
import { buildGoClient } from '../go-client.js';
import { RESULT_FLAGS, measureOrPublish } from '../page.js';
import type { ResultsFile } from '../results.js';
import { LOSSES, loseLeader } from './loss.js';
import { recordOutcome } from './outcome.js';
import { FAILOVER, table } from './report.js';

const FLAGS = {
  losses: [20, 'Losses of each kind, per store'],
  kinds: ['', `Kinds of loss: ${Object.keys(LOSSES).join(', ')}`],
  ...STORE_FLAGS,
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

/**
 * A lost request takes 7 seconds to time out, and its cluster must stay as it is until then. Clusters
 * therefore take turns: one is under load, while the others are idle or wait for these timeouts.
 */
const CLUSTERS = 4;

export const failover = defineCommand(
  "Measure the requests of Go's client while the leader is lost",
  FLAGS,
  (options) => measureOrPublish(FAILOVER, options, (file) => measure(options, file)),
);

/** Fails if Conclave lost a write or applied one twice. */
async function measure(options: Options<typeof FLAGS>, file: ResultsFile): Promise<string[]> {
  const kinds = selection('kinds', options.kinds, Object.keys(LOSSES));
  const programs = programsOf(options);
  await buildGoClient();
  const clusters: Cluster[] = [];
  const finishing: Promise<void>[] = [];
  let turn = 0;
  for (let round = 1; round <= options.losses; round++) {
    for (const kind of kinds) {
      for (const program of programs) {
        const at = turn++ % CLUSTERS;
        await finishing[at];
        const cluster = (clusters[at] ??= await Cluster.start(program, { members: 3 }));
        const { outcome } = await loseLeader(cluster, LOSSES[kind]!, `${turn}/`);
        finishing[at] = outcome.then((all) => recordOutcome(file, kind, program, all));
      }
    }
  }
  await Promise.all(finishing);
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  return table(file.results);
}
