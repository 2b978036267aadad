/** `endpoint health`, `status`, `hashkv` and `defrag`: each endpoint is asked for itself. */
import { Status, encodeUtf8 } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import {
  AlarmAction,
  type HashKVResponse,
  KvService,
  MaintenanceService,
  type StatusResponse,
} from '@conclave/wire';
import { ExitFault } from '../command-fault.js';
import { failureText } from '../endpoints.js';
import { DEFRAG, ENDPOINTS, HASHKV } from '../flag-table.js';
import { goDuration } from '../go-duration.js';
import { enumName } from '../print/enum-name.js';
import type { Place, Verb } from '../verb.js';
import { numberOf } from '../verb-flags.js';
import {
  type AnswerOf,
  type Health,
  type ListPlace,
  refuseProtobuf,
  showHashes,
  showHealth,
  showStatus,
} from './endpoint-lists.js';
import {
  type EndpointsAsked,
  type NamedEndpoint,
  endpointsOf,
  readEndpoints,
} from './endpoints-asked.js';

const EXIT_TROUBLE = 1;
/** Any will do, so long as the cluster has to agree on the answer. */
const KEY = encodeUtf8('health');

function listPlace({ printer, out, err }: Place): ListPlace {
  refuseProtobuf(printer.form);
  return { form: printer.form, hex: printer.hex, out, err };
}

/** Tells on standard error who failed, and how. */
async function answersOf<T>(
  asked: readonly NamedEndpoint[],
  { err }: Place,
  what: string,
  ask: (url: string) => Promise<T>,
): Promise<{ readonly answers: readonly AnswerOf<T>[]; readonly fault: string | null }> {
  const answers: AnswerOf<T>[] = [];
  let fault: string | null = null;
  for (const { name, url } of asked) {
    try {
      answers.push({ endpoint: name, answer: await ask(url) });
    } catch (error) {
      fault = failureText(error);
      err.line(`Failed to get the ${what} of endpoint ${name} (${fault})`);
      err.flush();
    }
  }
  return { answers, fault };
}

export const statusVerb: Verb<EndpointsAsked> = {
  flags: ENDPOINTS,
  answer: null,
  read: readEndpoints,
  run: async (asked, place) => {
    const list = listPlace(place);
    const ask = (url: string): Promise<StatusResponse> =>
      place.endpoints.askAt(url, MaintenanceService.status, {});
    const { answers, fault } = await answersOf(
      await endpointsOf(asked, place),
      place,
      'status',
      ask,
    );
    showStatus(answers, list);
    return fault === null ? 0 : EXIT_TROUBLE;
  },
};

export const hashKvVerb: Verb<EndpointsAsked & { readonly revision: number }> = {
  flags: HASHKV,
  answer: null,
  read: (line, call) => ({ ...readEndpoints(line, call), revision: numberOf(line.flags, 'rev') }),
  run: async ({ revision, ...asked }, place) => {
    const list = listPlace(place);
    const ask = (url: string): Promise<HashKVResponse> =>
      place.endpoints.askAt(url, MaintenanceService.hashKV, { revision });
    const { answers, fault } = await answersOf(await endpointsOf(asked, place), place, 'hash', ask);
    showHashes(answers, list);
    if (fault !== null) throw new ExitFault(fault, EXIT_TROUBLE);
  },
};

export const healthVerb: Verb<EndpointsAsked> = {
  flags: ENDPOINTS,
  answer: null,
  read: readEndpoints,
  run: async (asked, place) => {
    const list = listPlace(place);
    const rows = await Promise.all(
      (await endpointsOf(asked, place)).map((endpoint) => healthOf(endpoint, place)),
    );
    showHealth(rows, list);
    if (rows.some(({ error }) => error !== '')) {
      throw new ExitFault('unhealthy cluster', EXIT_TROUBLE);
    }
  },
};

/** Healthy is who commits, and has no alarm. */
async function healthOf({ name, url }: NamedEndpoint, { endpoints }: Place): Promise<Health> {
  const startMs = performance.now();
  let fault: string | null = null;
  try {
    await endpoints.askAt(url, KvService.range, { key: KEY });
  } catch (error) {
    // Who is refused was heard, and the answer is the cluster's.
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
  /** Of an etcd that does not run; null: endpoints are asked. */
  readonly dataDir: string | null;
}

export const defragVerb: Verb<DefragAsked> = {
  flags: DEFRAG,
  answer: null,
  read: (line, call) => {
    const dataDir = line.flags.given('data-dir') || null;
    if (dataDir === null && call.program === 'etcdutl') {
      throw new ExitFault('required flag(s) "data-dir" not set', EXIT_TROUBLE);
    }
    return { ...readEndpoints(line, call), dataDir };
  },
  run: async ({ dataDir, ...asked }, place) => {
    const { endpoints, out, err } = place;
    if (dataDir !== null) {
      const { defragData } = await import('../etcdutl/file-verbs.js');
      await defragData(dataDir, err);
      return 0;
    }
    let exitCode = 0;
    for (const { name, url } of await endpointsOf(asked, place)) {
      const startMs = performance.now();
      const took = (): string => `took ${goDuration(performance.now() - startMs)}`;
      try {
        await endpoints.askAt(url, MaintenanceService.defragment, {});
        out.line(`Finished defragmenting etcd member[${name}]. ${took()}`);
        out.flush();
      } catch (error) {
        const text = failureText(error);
        err.line(`Failed to defragment etcd member[${name}]. ${took()}. (${text})`);
        err.flush();
        exitCode = EXIT_TROUBLE;
      }
    }
    return exitCode;
  },
};
