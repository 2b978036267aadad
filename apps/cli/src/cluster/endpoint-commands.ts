/**
 * `endpoint health`, `endpoint status`, `endpoint hashkv` and `defrag`, which query each endpoint
 * separately.
 */
import { Status, encodeUtf8 } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { AlarmAction, KvService, MaintenanceService } from '@conclave/wire';
import { EXIT_ERROR, ExitFault, failureText } from '../subcommand/errors.js';
import { DEFRAG, ENDPOINTS, HASHKV } from '../flags/flag-table.js';
import { goDuration } from '../print/go-duration.js';
import { enumName } from '../print/enum-name.js';
import { unsupportedForm } from '../print/printer.js';
import { type Place, etcdctlCommand } from '../subcommand/etcdctl-command.js';
import { numberOf } from '../flags/parse-flags.js';
import {
  type AnswerOf,
  HASH_LIST,
  type Health,
  STATUS_LIST,
  showHealth,
  showList,
} from './endpoint-lists.js';
import {
  type EndpointsAsked,
  type NamedEndpoint,
  endpointsOf,
  readEndpoints,
} from './endpoint-selection.js';

/** The key is arbitrary: any linearizable read needs a quorum. */
const KEY = encodeUtf8('health');

/** Returns the endpoints of a subcommand that prints a list, which has no protobuf encoding. */
function listedEndpoints(asked: EndpointsAsked, place: Place): Promise<readonly NamedEndpoint[]> {
  if (place.printer.form === 'protobuf') throw unsupportedForm('protobuf');
  return endpointsOf(asked, place);
}

/** Queries each endpoint in turn, prints each failure, and returns the last failure's message. */
async function answersOf<T>(
  asked: EndpointsAsked,
  place: Place,
  what: string,
  ask: (url: string) => Promise<T>,
): Promise<{ readonly answers: readonly AnswerOf<T>[]; readonly fault: string | null }> {
  const answers: AnswerOf<T>[] = [];
  let fault: string | null = null;
  for (const { name, url } of await listedEndpoints(asked, place)) {
    try {
      answers.push({ endpoint: name, answer: await ask(url) });
    } catch (error) {
      fault = failureText(error);
      place.err.print(`Failed to get the ${what} of endpoint ${name} (${fault})`);
    }
  }
  return { answers, fault };
}

export const statusVerb = etcdctlCommand({
  flags: ENDPOINTS,
  answer: null,
  read: readEndpoints,
  run: async (asked, place) => {
    const { answers, fault } = await answersOf(asked, place, 'status', (url) =>
      place.endpoints.askAt(url, MaintenanceService.status, {}),
    );
    showList(STATUS_LIST, answers, place);
    return fault === null ? 0 : EXIT_ERROR;
  },
});

export const hashKvVerb = etcdctlCommand({
  flags: HASHKV,
  answer: null,
  read: (line, call) => ({ ...readEndpoints(line, call), revision: numberOf(line.flags, 'rev') }),
  run: async ({ revision, ...asked }, place) => {
    const { answers, fault } = await answersOf(asked, place, 'hash', (url) =>
      place.endpoints.askAt(url, MaintenanceService.hashKV, { revision }),
    );
    showList(HASH_LIST, answers, place);
    if (fault !== null) throw new Error(fault);
  },
});

export const healthVerb = etcdctlCommand<EndpointsAsked>({
  flags: ENDPOINTS,
  answer: null,
  read: readEndpoints,
  run: async (asked, place) => {
    const rows = await Promise.all(
      (await listedEndpoints(asked, place)).map((endpoint) => healthOf(endpoint, place)),
    );
    showHealth(rows, place);
    if (rows.some(({ error }) => error !== '')) {
      throw new ExitFault('unhealthy cluster', EXIT_ERROR);
    }
  },
});

/** An endpoint is healthy if it serves a linearizable read and reports no alarm. */
async function healthOf({ name, url }: NamedEndpoint, { endpoints }: Place): Promise<Health> {
  const startMs = performance.now();
  let fault: string | null = null;
  try {
    await endpoints.askAt(url, KvService.range, { key: KEY });
  } catch (error) {
    // etcdctl counts a permission error as healthy, because the cluster did process the request.
    const isRefused = error instanceof ClientError && error.status === Status.PERMISSION_DENIED;
    if (!isRefused) fault = failureText(error);
  }
  const took = goDuration(performance.now() - startMs);
  const ended = (error: string): Health => {
    return { endpoint: name, health: error === '', took, error };
  };
  if (fault !== null) return ended(fault);
  try {
    const action = AlarmAction.GET;
    const { alarms } = await endpoints.askAt(url, MaintenanceService.alarm, { action });
    const names = alarms.map(({ alarm }) => `${enumName('etcdserverpb.AlarmType', alarm)} `);
    return ended(names.length === 0 ? '' : `Active Alarm(s): ${names.join('')}`);
  } catch {
    return ended('Unable to fetch the alarm list');
  }
}

interface DefragAsked extends EndpointsAsked {
  /** The data directory of a stopped etcd, or null to defragment the endpoints. */
  readonly dataDir: string | null;
}

export const defragVerb = etcdctlCommand<DefragAsked>({
  flags: DEFRAG,
  answer: null,
  read: (line, call) => {
    const dataDir = line.flags.given('data-dir') || null;
    if (dataDir === null && call.program === 'etcdutl') {
      throw new ExitFault('required flag(s) "data-dir" not set', EXIT_ERROR);
    }
    return { ...readEndpoints(line, call), dataDir };
  },
  run: async ({ dataDir, ...asked }, place) => {
    const { endpoints, out, err } = place;
    if (dataDir !== null) {
      const { defragData } = await import('../etcdutl/etcdutl-commands.js');
      await defragData(dataDir, err);
      return 0;
    }
    let exitCode = 0;
    for (const { name, url } of await endpointsOf(asked, place)) {
      const startMs = performance.now();
      const took = (): string => `took ${goDuration(performance.now() - startMs)}`;
      try {
        await endpoints.askAt(url, MaintenanceService.defragment, {});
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
