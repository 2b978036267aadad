import type { MemberSlot } from '../cluster/cluster.js';
import { httpGet } from '../process.js';

/** The highest feature number that this build supports. */
export const CURRENT_FEATURE = 14;

/** Returns the cluster's feature number and the highest one that the member's build supports. */
export async function featuresOf(member: MemberSlot): Promise<[number, number]> {
  const { body } = await httpGet(`${member.clientUrl}/metrics`);
  const value = (name: string): number =>
    Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(body)?.[1] ?? -1);
  return [value('conclave_cluster_feature_number'), value('conclave_supported_feature_number')];
}
