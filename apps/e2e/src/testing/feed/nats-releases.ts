/** The NATS releases that `.ci/run` builds from `tools/ci/nats-releases`. */
import { join } from 'node:path';

/** The series of docker-compose.yml. */
export const NEWEST_NATS = '2.15';
/** The other series that NATS supports, and the one that earlier Compose stacks ran. */
export const OLDER_NATS = ['2.14', '2.10'];

export function natsProgram(series: string): string {
  return join(__dirname, '../../../../../.nx/nats', series, 'nats-server');
}
