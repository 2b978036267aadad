/** The `service` command: what the clients of two gateways see when a member or a gateway fails. */
import { type Options, defineCommand, selection } from '../../command.js';
import { SERVER_FLAGS, STORE_FLAGS, programsOf } from '../cluster.js';
import { recordOutcome } from '../failover/outcome.js';
import { buildGoClient } from '../go-client.js';
import { RESULT_FLAGS, measureOrPublish } from '../page.js';
import type { ResultsFile } from '../results.js';
import { SdkLoad, startGo } from './clients.js';
import { Deployment, EVENTS } from './deployment.js';
import { SERVICE, table } from './report.js';

const FLAGS = {
  rounds: [20, 'Repetitions of each event, per store'],
  events: ['', `Events: ${Object.keys(EVENTS).join(', ')}`],
  ...STORE_FLAGS,
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;

export const service = defineCommand(
  "Measure the SDK and Go's client behind two gateways, while a member or a gateway fails",
  FLAGS,
  (options) => measureOrPublish(SERVICE, options, (file) => measure(options, file)),
);

/** Fails if Conclave lost a write or applied one twice. */
async function measure(options: Options<typeof FLAGS>, file: ResultsFile): Promise<string[]> {
  const events = selection('events', options.events, Object.keys(EVENTS));
  const programs = programsOf(options);
  await buildGoClient();
  const deployments: Deployment[] = [];
  for (const program of programs)
    deployments.push(await Deployment.start(program, { gateways: 2, tls: true }));
  for (let round = 1; round <= options.rounds; round++) {
    for (const event of events) {
      for (const deployment of deployments) {
        const outcomes = await runEvent(deployment, event, `${event}/${round}/`);
        for (const [client, outcome] of Object.entries(outcomes)) {
          recordOutcome(file, `${event}.${client}`, deployment.cluster.program, outcome);
        }
      }
    }
  }
  await Promise.all(deployments.map(({ cluster }) => cluster.stop()));
  return table(file.results);
}

async function runEvent(deployment: Deployment, event: string, prefix: string) {
  await deployment.warmUp();
  const go = await startGo(deployment, `go/${prefix}`);
  const sdk = await SdkLoad.start(deployment, `sdk/${prefix}`);
  await deployment.compact();
  const gateway = deployment.gateways.find(({ clientUrl }) => clientUrl === sdk.endpoint)!;
  await EVENTS[event]!.cause(deployment, gateway);
  const outcomes = await Promise.all([sdk.finish(), go.finish()]);
  if (event.endsWith('-gateway')) {
    await gateway.process.stop('SIGKILL');
    await deployment.startGateway(gateway);
  }
  return { sdk: outcomes[0], go: outcomes[1] };
}
