import { freePorts } from '@conclave/testkit/ports';

export { freePorts };

/** `npm run cluster` listens on ports from the base port to the base port plus 181. */
const CLUSTER_COMMAND_PORTS = 182;

/** Reserves the ports of `npm run cluster`, and returns the value for `--base-port`. */
export async function freeBasePort(): Promise<number> {
  return (await freePorts(CLUSTER_COMMAND_PORTS))[0] as number;
}
