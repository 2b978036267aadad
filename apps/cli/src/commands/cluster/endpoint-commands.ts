/**
 * `endpoint health`, `endpoint status`, `endpoint hashkv` and `defrag`, which query each endpoint
 * separately.
 */
import { Status, encodeUtf8 } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { AlarmAction, ClusterService, KvService, MaintenanceService } from '@conclave/wire';
import type { CommandCall } from '../../shared/command.js';
import { endpointNames, settingOf } from '../../shared/connection/connection-settings.js';
import { numberOf } from '../../shared/flags/parse-flags.js';
import { enumName, goDuration } from '../../shared/print/go-format.js';
import { formatsExcept } from '../../shared/print/printer.js';
import { EXIT_ERROR, ExitError, failureText } from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  type EtcdctlContext,
  etcdctlCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import { DEFRAG, ENDPOINTS, HASHKV } from './flags.js';
import {
  type EndpointHealth,
  type EndpointResponse,
  HASH_LIST,
  STATUS_LIST,
  showHealth,
  showList,
} from './endpoint-lists.js';

// Selects the endpoints to query one by one: those in `--endpoints`, or with `--cluster` the client
// URLs of all members.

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

/** The key is arbitrary: any linearizable read needs a quorum. */
const KEY = encodeUtf8('health');

/** A list of endpoints has no protobuf encoding. */
const LIST_FORMATS = formatsExcept('protobuf');

/** Queries each endpoint in turn, prints each failure, and returns the last failure's message. */
async function queryEach<T>(
  options: EndpointSelection,
  context: EtcdctlContext,
  what: string,
  send: (url: string) => Promise<T>,
): Promise<{
  readonly responses: readonly EndpointResponse<T>[];
  readonly failure: string | null;
}> {
  const responses: EndpointResponse<T>[] = [];
  let failure: string | null = null;
  for (const { name, url } of await endpointsOf(options, context)) {
    try {
      responses.push({ endpoint: name, response: await send(url) });
    } catch (error) {
      failure = failureText(error);
      context.err.print(`Failed to get the ${what} of endpoint ${name} (${failure})`);
    }
  }
  return { responses, failure };
}

export const statusCommand = etcdctlCommand({
  flags: ENDPOINTS,
  formats: LIST_FORMATS,
  read: readEndpoints,
  run: async (options, context) => {
    const { responses, failure } = await queryEach(options, context, 'status', (url) =>
      context.endpoints.requestAt(url, MaintenanceService.status, {}),
    );
    showList(STATUS_LIST, responses, context);
    return failure === null ? 0 : EXIT_ERROR;
  },
});

export const hashKvCommand = etcdctlCommand({
  flags: HASHKV,
  formats: LIST_FORMATS,
  read: (line, call) => ({ ...readEndpoints(line, call), revision: numberOf(line.flags, 'rev') }),
  run: async ({ revision, ...options }, context) => {
    const { responses, failure } = await queryEach(options, context, 'hash', (url) =>
      context.endpoints.requestAt(url, MaintenanceService.hashKV, { revision }),
    );
    showList(HASH_LIST, responses, context);
    if (failure !== null) throw new Error(failure);
  },
});

export const healthCommand = etcdctlCommand<EndpointSelection>({
  flags: ENDPOINTS,
  formats: LIST_FORMATS,
  read: readEndpoints,
  run: async (options, context) => {
    const rows = await Promise.all(
      (await endpointsOf(options, context)).map((endpoint) => healthOf(endpoint, context)),
    );
    showHealth(rows, context);
    if (rows.some(({ error }) => error !== '')) {
      throw new ExitError('unhealthy cluster', EXIT_ERROR);
    }
  },
});

/** An endpoint is healthy if it serves a linearizable read and reports no alarm. */
async function healthOf(
  { name, url }: NamedEndpoint,
  { endpoints }: EtcdctlContext,
): Promise<EndpointHealth> {
  const startMs = performance.now();
  let failure: string | null = null;
  try {
    await endpoints.requestAt(url, KvService.range, { key: KEY });
  } catch (error) {
    // etcdctl counts a permission error as healthy, because the cluster did process the request.
    const isRefused = error instanceof ClientError && error.status === Status.PERMISSION_DENIED;
    if (!isRefused) failure = failureText(error);
  }
  const took = goDuration(performance.now() - startMs);
  const ended = (error: string): EndpointHealth => {
    return { endpoint: name, health: error === '', took, error };
  };
  if (failure !== null) return ended(failure);
  try {
    const action = AlarmAction.GET;
    const { alarms } = await endpoints.requestAt(url, MaintenanceService.alarm, { action });
    const names = alarms.map(({ alarm }) => `${enumName('etcdserverpb.AlarmType', alarm)} `);
    return ended(names.length === 0 ? '' : `Active Alarm(s): ${names.join('')}`);
  } catch {
    return ended('Unable to fetch the alarm list');
  }
}

export const defragCommand = etcdctlCommand({
  flags: DEFRAG,

  read: (line, call) => {
    const dataDir = line.flags.given('data-dir') || null;
    if (dataDir === null && call.program === 'etcdutl') {
      throw new ExitError('required flag(s) "data-dir" not set', EXIT_ERROR);
    }
    return { ...readEndpoints(line, call), dataDir };
  },
  run: async ({ dataDir, ...options }, context) => {
    const { endpoints, out, err } = context;
    if (dataDir !== null) {
      const { defragData } = await import('../etcdutl/etcdutl-commands.js');
      await defragData(dataDir, err);
      return 0;
    }
    let exitCode = 0;
    for (const { name, url } of await endpointsOf(options, context)) {
      const startMs = performance.now();
      const took = (): string => `took ${goDuration(performance.now() - startMs)}`;
      try {
        await endpoints.requestAt(url, MaintenanceService.defragment, {});
        out.print(`Finished defragmenting etcd member[${name}]. ${took()}`);
      } catch (error) {
        const text = failureText(error);
        err.print(`Failed to defragment etcd member[${name}]. ${took()}. (${text})`);
        exitCode = EXIT_ERROR;
      }
    }
    return exitCode;
  },
});
