/**
 * `/health`, `/livez` and `/readyz`, with etcd's status codes, bodies, parameters and metrics.
 *
 * `/health` checks alarms, the leader and a read, in that order, and returns JSON. `/livez` and
 * `/readyz` run lists of named checks, each of which also has its own path.
 */
import type { ServerResponse } from 'node:http';
import {
  type CallHandler,
  IMPORT_IN_PROGRESS,
  type Probe,
  Status,
  encodeUtf8,
} from '@conclave/base';
import { callOnce } from '@conclave/sockets';
import { EtcdError, KvService, RangeRequest } from '@conclave/wire';
import { PLAIN_TEXT, sendBody, sendError } from '../http/http-response.js';
import type { NodeView } from '../node-view.js';

/** Calls `done` with the reason for the failure, or with null. */
type Check = (done: (failure: string | null) => void) => void;
type Group = 'livez' | 'readyz';

const OK = 200;
const UNAVAILABLE = 503;

export class HealthHttp {
  readonly #view: NodeView;
  readonly #store: StoreCheck;
  readonly #probe: Probe;
  readonly #groups: Readonly<Record<Group, ReadonlyMap<string, Check>>>;

  constructor(view: NodeView, store: StoreCheck, probe: Probe) {
    this.#view = view;
    this.#store = store;
    this.#probe = probe;
    const local: Check = (done) => store(true, done);
    const quorum: Check = (done) => store(false, done);
    const corruption: Check = (done) =>
      done(view.alarms().includes('CORRUPT') ? 'alarm activated: CORRUPT' : null);
    const nonLearner: Check = (done) => done(view.isLearner() ? 'not supported for learner' : null);
    this.#groups = {
      livez: new Map([['serializable_read', local]]),
      readyz: new Map([
        ['data_corruption', corruption],
        ['serializable_read', local],
        ['linearizable_read', quorum],
        ['non_learner', nonLearner],
      ]),
    };
  }

  health(query: URLSearchParams, response: ServerResponse): void {
    const serializable = query.get('serializable') === 'true';
    const excluded = new Set(query.getAll('exclude'));
    const alarm = this.#view.alarms().find((name) => !excluded.has(name));
    if (alarm !== undefined) {
      this.#probe.log('warn', 'serving /health false due to an alarm', { alarm });
      this.#sendHealth(response, `ALARM ${alarm}`);
    } else if (!serializable && !this.#view.hasLeader()) {
      this.#probe.log('warn', 'serving /health false; no leader', {});
      this.#sendHealth(response, 'RAFT NO LEADER');
    } else if (query.has('members')) {
      if (this.#view.checkMembers === undefined)
        sendError(response, 400, 'only a gateway checks other members');
      else this.#view.checkMembers((failure) => this.#sendHealth(response, failure ?? ''));
    } else {
      this.#store(serializable, (failure) => {
        if (failure !== null)
          this.#probe.log('warn', 'serving /health false; Range fails', { error: failure });
        this.#sendHealth(response, failure === null ? '' : `RANGE ERROR:${failure}`);
      });
    }
  }

  #sendHealth(response: ServerResponse, reason: string): void {
    const isHealthy = reason === '';
    const body = JSON.stringify({ health: String(isHealthy), reason });
    this.#probe.count(isHealthy ? 'etcd_server_health_success' : 'etcd_server_health_failures');
    if (isHealthy) {
      this.#probe.log('debug', '/health OK', { 'status-code': OK });
      sendBody(response, OK, PLAIN_TEXT, body);
    } else {
      this.#probe.log('warn', '/health error', { output: body, 'status-code': UNAVAILABLE });
      sendError(response, UNAVAILABLE, body);
    }
  }

  /** Whether `path` is `/livez`, `/readyz` or one of their checks. */
  isCheckPath(path: string): boolean {
    if (!/^\/(?:livez|readyz)/.test(path)) return false;
    const [, group = '', check, more] = path.split('/');
    if (!this.#isGroup(group) || more !== undefined) return false;
    return check === undefined || this.#groups[group].has(check);
  }

  #isGroup(name: string): name is Group {
    return name === 'livez' || name === 'readyz';
  }

  /** Serves a path for which `isCheckPath` is true. */
  checks(path: string, query: URLSearchParams, response: ServerResponse): void {
    const [, group = '', only] = path.split('/');
    if (!this.#isGroup(group)) return;
    const excluded = new Set(only === undefined ? query.getAll('exclude') : []);
    const names = [...this.#groups[group].keys()].filter((name) =>
      only === undefined ? !excluded.has(name) : name === only,
    );
    this.#run(group, names, (reasons) => {
      this.#sendResults(`/${group}`, names, reasons, query.has('verbose'), response);
    });
  }

  /** Runs the checks concurrently, and passes their results to `done` in the order of `names`. */
  #run(group: Group, names: readonly string[], done: (reasons: (string | null)[]) => void): void {
    const reasons = names.map((): string | null => null);
    let waiting = names.length;
    if (waiting === 0) done(reasons);
    names.forEach((name, i) => {
      this.#groups[group].get(name)?.((failure) => {
        reasons[i] = failure;
        this.#record(group, name, failure === null);
        if (--waiting === 0) done(reasons);
      });
    });
  }

  #record(type: Group, name: string, isOk: boolean): void {
    const status = isOk ? 'success' : 'error';
    this.#probe.gauge('etcd_server_healthcheck', isOk ? 1 : 0, { type, name });
    this.#probe.count('etcd_server_healthchecks_total', 1, { type, name, status });
  }

  #sendResults(
    path: string,
    names: readonly string[],
    reasons: readonly (string | null)[],
    isVerbose: boolean,
    response: ServerResponse,
  ): void {
    let lines = '';
    names.forEach((name, i) => {
      const failure = reasons[i] ?? null;
      lines += failure === null ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`;
    });
    if (reasons.some((failure) => failure !== null)) {
      this.#probe.log('warn', 'Health check error', {
        path,
        reason: lines,
        'status-code': UNAVAILABLE,
      });
      sendError(response, UNAVAILABLE, lines);
      return;
    }
    response.setHeader('X-Content-Type-Options', 'nosniff');
    sendBody(response, OK, PLAIN_TEXT, isVerbose ? `${lines}ok\n` : 'ok\n');
  }
}

const KEY = encodeUtf8('health');
const AUTH_TEXTS: ReadonlySet<string> = new Set<string>([
  EtcdError.USER_EMPTY,
  EtcdError.PERMISSION_DENIED,
]);

function request(serializable: boolean): Uint8Array {
  const range = RangeRequest.create({ key: KEY, limit: 1, keysOnly: true, serializable });
  return RangeRequest.encode(range);
}

/** Calls `done` with the reason for the failure, or with null. */
export type StoreCheck = (serializable: boolean, done: (failure: string | null) => void) => void;

/**
 * The read behind the health endpoints: a keys-only Range of one key, linearizable or serializable.
 *
 * It runs as root, and an authentication error still counts as success. A store that is being
 * filled from another cluster is live but not ready, so that the member is not restarted.
 */
export function storeCheck(
  handler: CallHandler,
  limits: { readonly timeoutMs: number },
): StoreCheck {
  const linearizable = request(false);
  const local = request(true);
  return (serializable, done) => {
    const bytes = serializable ? local : linearizable;
    callOnce(handler, KvService.range.path, bytes, limits.timeoutMs, (code, message) => {
      const isReadable =
        AUTH_TEXTS.has(message) || (serializable && message === IMPORT_IN_PROGRESS);
      done(code === Status.OK || isReadable ? null : message);
    });
  };
}
