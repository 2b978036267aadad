/**
 * Selects the endpoints to query one by one: those in `--endpoints`, or with `--cluster` the client
 * URLs of all members.
 */
import { ClusterService } from '@conclave/wire';
import { failureText } from '../subcommand/errors.js';
import type { CommandCall } from '../commands/command.js';
import { endpointNames, settingOf } from '../connection/connection-settings.js';
import type { CommandArguments, EtcdctlContext } from '../subcommand/etcdctl-command.js';

export interface EndpointSelection {
  /** The endpoints as the user wrote them, which is how they are printed. */
  readonly names: readonly string[];
  readonly ofCluster: boolean;
}

export interface NamedEndpoint {
  readonly name: string;
  readonly url: string;
}

export function readEndpoints(
  { flags }: CommandArguments,
  { environment }: CommandCall,
): EndpointSelection {
  const names = endpointNames(settingOf(flags, environment, 'endpoints'));
  return { names, ofCluster: flags.bool('cluster') };
}

export async function endpointsOf(
  { names, ofCluster }: EndpointSelection,
  { endpoints }: EtcdctlContext,
): Promise<readonly NamedEndpoint[]> {
  if (!ofCluster) return endpoints.urls.map((url, i) => ({ name: names[i] ?? url, url }));
  try {
    const { members } = await endpoints.request(ClusterService.memberList, { linearizable: true });
    return members.flatMap(({ clientURLs }) =>
      clientURLs.map((name) => ({ name, url: name.replace(/\/$/, '') })),
    );
  } catch (error) {
    const text = failureText(error);
    throw new Error(`failed to fetch endpoints from etcd cluster member list: ${text}`);
  }
}
