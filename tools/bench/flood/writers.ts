/**
 * The flood, in its own process so that it does not delay the light client's event loop. It prints its
 * figures as JSON.
 *
 *   writers.ts URL SECONDS WRITERS
 */
import { exitAfter } from '../../command.js';
import { KeySpace, runRound } from '../key-load.js';

const CONNECTIONS = 20;
const KEYS = new KeySpace(100_000, 1_024);

async function main(url: string, seconds: number, clients: number): Promise<void> {
  const load = await runRound(
    { urls: [url] },
    { clients, conns: CONNECTIONS, seconds },
    KEYS.mix(0),
    () => console.log('started'),
  );
  console.log(JSON.stringify({ floodPerSecond: load.perSecond, floodErrors: load.failed }));
}

exitAfter(main(process.argv[2]!, Number(process.argv[3]), Number(process.argv[4])));
