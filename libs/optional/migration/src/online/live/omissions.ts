/** Lists the state of the source that a live migration does not copy. */
import { formatCount, hexId } from '@conclave/base';
import { AlarmAction, AlarmType, MaintenanceService } from '@conclave/wire';
import type { RemoteCluster } from '../remote-cluster.js';
import { ConclaveTarget } from './conclave-target.js';
import { prefixesOf, quotasOn } from './quotas.js';

/** etcd 3.6 removed the v2 API. */
const ETCD_WITH_V2 = /^3\.[0-5]\./;

/** Returns the lines to print. */
export async function listOmissions(
  source: RemoteCluster,
  target: RemoteCluster,
  skipsV2Keys: boolean,
): Promise<string[]> {
  const items = ['members and their flags', 'login tokens: clients authenticate again'];
  const { size } = await source.leases();
  if (size > 0) {
    items.push(`the remaining TTL of ${formatCount(size, 'lease')}: each restarts in full`);
  }
  const { alarms } = await source.request(MaintenanceService.alarm, { action: AlarmAction.GET });
  for (const { alarm, memberID } of alarms) {
    const name = alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE';
    items.push(`the ${name} alarm of member ${hexId(memberID)}`);
  }
  const quotas = (await quotasOn(source)) ?? [];
  if (quotas.length > 0 && (await quotasOn(target)) === null) {
    items.push(`quotas, which --to does not support: ${prefixesOf(quotas).join(', ')}`);
  }
  if ((await ConclaveTarget.stateOf(source)) !== null) {
    items.push(
      skipsV2Keys ? 'v2 keys' : 'the indexes and event history of v2 keys, if there are any',
      'revision metadata and cluster events',
      'the history before a revision gap, if a recovery has left one',
      'gateway sessions: a write that is in flight cannot be retried on --to',
      'the timeline of a continuous backup: give --to its own --backup-url',
    );
    if ((await ConclaveTarget.stateOf(target)) === null) {
      items.push('revoked certificates, if there are any: give --to a revocation list with them');
    }
  } else if (ETCD_WITH_V2.test((await source.request(MaintenanceService.status, {})).version)) {
    items.push(
      "v2 keys and v2 users, which etcd's snapshots omit: if --from runs with --enable-v2, use " +
        'migrate --from-data-dir to keep its v2 keys',
    );
  }
  return ['not copied to --to:', ...items.map((item) => `  - ${item}`)];
}
