/**
 * The Insight methods that describe one member: its status and metrics (Report), traffic (Top),
 * slowest calls (Slow), event history (Events) and gateways (Gateways).
 */
import {
  EventsRequest,
  EventsResponse,
  GatewaysRequest,
  GatewaysResponse,
  ReportRequest,
  ReportResponse,
  SlowRequest,
  SlowResponse,
  TopRequest,
  TopResponse,
} from '@conclave/wire';
import { CallerMetadata, Status } from '@conclave/base';
import { type ApiContext, type UnaryCall, serveAtMember, statusOf } from '@conclave/api';
import { slowestFirst } from './slow-calls.js';
import type { ProcessView } from '../ports.js';
import type { InsightContext } from '../insight-context.js';

/** Short, so that a stalled member is reported promptly and does not delay the others' results. */
const PROMPT = { waitMs: 2_000 };
/** Limited because every metric line is matched against every name. */
const METRICS_MAX = 100;
const DEPTH_DEFAULT = 2;
const DEPTH_MAX = 8;
const LIMIT_DEFAULT = 20;
const LIMIT_MAX = 1_000;

export function report(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const { memberID, metrics, loadSinceMs } = ReportRequest.decode(body);
  const { process } = insight;
  if (process === undefined) return failUnimplemented(call);
  if (metrics.length > METRICS_MAX) {
    const text = `conclave: too many metric names in request: ${metrics.length} (limit ${METRICS_MAX})`;
    return call.end(Status.INVALID_ARGUMENT, text);
  }
  const respond = (): void => {
    process.disk((disk) => {
      if (call.isFinished) return;
      const response = reportOf(api, call, process);
      const page = process.metrics(metrics);
      response.metrics = metrics.length === 0 ? page : samplesOf(page, metrics);
      if (loadSinceMs > 0) response.load = process.load(loadSinceMs);
      response.diskFreeBytes = disk?.free ?? 0;
      response.diskTotalBytes = disk?.total ?? 0;
      api.reply(call, ReportResponse.encode(response));
    });
  };
  serveAtMember(api, call, memberID, body, respond, PROMPT);
}

function reportOf(api: ApiContext, { headers }: UnaryCall, process: ProcessView): ReportResponse {
  const { access, replica } = api;
  const caller = access.callerOf(headers);
  return ReportResponse.create({
    vars: process.vars(),
    version: process.version,
    startedMs: process.startedMs,
    caller: typeof caller === 'string' ? '' : caller.username,
    callerIsAdmin: access.checkMethod('admin', headers) === null,
    wantsCertificate: process.wantsCertificate,
    nowMs: process.wallMs(),
    connected: replica.machine.members.map(({ id }) => id).filter((id) => replica.isConnected(id)),
    status: statusOf(api),
    alarms: replica.machine.alarms.map(({ memberId, alarm }) => ({ memberID: memberId, alarm })),
    certificateUser: headers.metadata.get(CallerMetadata.COMMON_NAME) ?? '',
  });
}

/** Returns the sample lines whose metric name starts with one of `names`. */
function samplesOf(page: string, names: readonly string[]): string {
  const isRequested = (line: string): boolean => names.some((name) => line.startsWith(name));
  return page
    .split('\n')
    .filter((line) => !line.startsWith('#') && isRequested(line))
    .map((line) => `${line}\n`)
    .join('');
}

export function top(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const { memberID, depth, limit } = TopRequest.decode(body);
  const { process } = insight;
  if (process === undefined) return failUnimplemented(call);
  if (depth > DEPTH_MAX || limit > LIMIT_MAX) {
    const text = `conclave: depth must be at most ${DEPTH_MAX}, and limit at most ${LIMIT_MAX}`;
    return call.end(Status.INVALID_ARGUMENT, text);
  }
  serveAtMember(api, call, memberID, body, () => {
    process.top(depth || DEPTH_DEFAULT, limit || LIMIT_DEFAULT, (result) => {
      if (result !== null) call.reply(TopResponse.encode(TopResponse.create(result)));
      else
        call.end(Status.RESOURCE_EXHAUSTED, 'conclave: too many pending requests; try again later');
    });
  });
}

/** Used only if the member has no `ProcessView`, as in tests. */
function failUnimplemented(call: UnaryCall): void {
  call.end(Status.UNIMPLEMENTED, `unknown method ${call.headers.method}`);
}

const SLOW_CALLS_DEFAULT = 200;

/** Insight.Slow: lists the slowest recent calls of a member. */
export function slow(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const request = SlowRequest.decode(body);
  serveAtMember(api, call, request.memberID, body, () => {
    const { minTimeMs, maxTimeMs, limit } = request;
    const matching = insight.slow
      .all(api.replica.nowMs)
      .filter(({ timeMs }) => timeMs >= minTimeMs && (maxTimeMs === 0 || timeMs <= maxTimeMs));
    const calls = slowestFirst(matching).slice(0, limit || SLOW_CALLS_DEFAULT);
    api.reply(call, SlowResponse.encode({ header: null, calls, sinceMs: insight.slow.sinceMs }));
  });
}

export function events(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const respond = (): void => {
    const response = { header: null, events: [...insight.events()] };
    api.reply(call, EventsResponse.encode(response));
  };
  serveAtMember(api, call, EventsRequest.decode(body).memberID, body, respond, PROMPT);
}

export function gateways(
  api: ApiContext,
  insight: InsightContext,
  call: UnaryCall,
  body: Uint8Array,
): void {
  const respond = (): void => {
    const response = { header: null, gateways: insight.process?.gateways() ?? [] };
    api.reply(call, GatewaysResponse.encode(response));
  };
  serveAtMember(api, call, GatewaysRequest.decode(body).memberID, body, respond, PROMPT);
}
