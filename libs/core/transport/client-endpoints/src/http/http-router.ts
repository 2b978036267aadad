/** Routes HTTP/1.1 requests on client and metrics ports. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Probe } from '@conclave/base';
import type { Http1Handler } from '@conclave/sockets';
import type { HealthHttp } from '../health/health-http.js';
import { onlyMethods, redirect, sendBody, sendError } from './http-response.js';
import type { HttpGuard } from './http-guard.js';
import { type NodeView, versionsJson } from '../node-view.js';

const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
const GET = ['GET'];
const JSON_TYPE = 'application/json';
const VARS_TYPE = 'application/json; charset=utf-8';
const SCRAPED = Object.freeze({ code: '200' });
const SCRAPE_CODES = ['200', '500', '503'] as const;

/** Returns true if it handles the request. */
export type HttpExtension = (
  request: IncomingMessage,
  response: ServerResponse,
  path: string,
) => boolean;

export interface HttpRouterPorts {
  readonly health: HealthHttp;
  readonly view: NodeView;
  readonly probe: Probe;
  /** The body of `/metrics`. */
  readonly exposition: () => string;
}

export interface HttpRouterOptions {
  /** Null on a metrics port, which checks neither hosts nor origins. */
  readonly guard: HttpGuard | null;
  /** Only `/metrics`, `/health`, `/livez` and `/readyz`. */
  readonly metricsOnly: boolean;
  /** Receives the paths that the router does not serve itself. */
  readonly extension: HttpExtension | null;
  /** Receives a path that is not normalized, and then its normalized form. */
  readonly rejectRedirect?: HttpExtension;
  /** Lines that follow etcd's response to `/`. */
  readonly hints?: readonly string[];
}

export function httpRouter(options: HttpRouterOptions, ports: HttpRouterPorts): Http1Handler {
  const { guard, metricsOnly, extension, rejectRedirect, hints = [] } = options;
  const { health, view, probe, exposition } = ports;
  for (const code of SCRAPE_CODES) {
    probe.count('promhttp_metric_handler_requests_total', 0, { code });
  }

  function metrics(response: ServerResponse): void {
    probe.gauge('promhttp_metric_handler_requests_in_flight', 1);
    const body = exposition();
    probe.gauge('promhttp_metric_handler_requests_in_flight', 0);
    probe.count('promhttp_metric_handler_requests_total', 1, SCRAPED);
    sendBody(response, 200, METRICS_TYPE, body);
  }

  function route(request: IncomingMessage, response: ServerResponse, target: HttpTarget): boolean {
    const { path, rawQuery } = target;
    if (path === '/metrics') {
      metrics(response);
    } else if (path === '/health') {
      if (onlyMethods(request, response, GET))
        health.health(new URLSearchParams(rawQuery), response);
      else probe.log('warn', '/health error', { 'status-code': 405 });
    } else if (health.isCheckPath(path)) {
      if (onlyMethods(request, response, GET))
        health.checks(path, new URLSearchParams(rawQuery), response);
    } else if (path === '/version' && !metricsOnly) {
      if (onlyMethods(request, response, GET))
        sendBody(response, 200, JSON_TYPE, versionsJson(view));
    } else if (path === '/debug/vars' && !metricsOnly) {
      if (onlyMethods(request, response, GET)) sendBody(response, 200, VARS_TYPE, debugVars(view));
    } else {
      return false;
    }
    return true;
  }

  const serve: Http1Handler = (request, response) => {
    const target = parseTarget(request.url ?? '/');
    if (target === null) {
      sendError(response, 400, '400 Bad Request');
      return;
    }
    const clean = cleanPath(target.path);
    if (clean !== target.path) {
      if ([target.path, clean].some((path) => rejectRedirect?.(request, response, path))) return;
      redirect(request, response, `${encodeURI(clean)}${target.rawQuery}`);
      return;
    }
    if (route(request, response, target)) return;
    if (extension !== null && extension(request, response, target.path)) return;
    sendError(response, 404, ['404 page not found', ...(clean === '/' ? hints : [])].join('\n'));
  };
  return guard === null ? serve : (request, response) => guard.admit(request, response, serve);
}

export interface HttpTarget {
  /** Percent-decoded. */
  readonly path: string;
  /** As received, including the `?`. Empty if there is no query. */
  readonly rawQuery: string;
}

const ORIGIN_PREFIX = /^https?:\/\/[^/?#]*/i;

/** Returns null if the target is not a path or cannot be decoded. */
function parseTarget(target: string): HttpTarget | null {
  const local = target.startsWith('/') ? target : target.replace(ORIGIN_PREFIX, '');
  const mark = local.indexOf('?');
  const rawPath = mark < 0 ? local : local.slice(0, mark);
  const rawQuery = mark < 0 ? '' : local.slice(mark);
  if (!rawPath.startsWith('/') && rawPath !== '*') return null;
  try {
    return { path: rawPath.includes('%') ? decodeURIComponent(rawPath) : rawPath, rawQuery };
  } catch {
    return null;
  }
}

/** Resolves `//`, `/./` and `/../`, and preserves a trailing slash. */
function cleanPath(path: string): string {
  if (!/\/[/.]/.test(path)) return path;
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  const clean = `/${parts.join('/')}`;
  return path.endsWith('/') && clean !== '/' ? `${clean}/` : clean;
}

/** The value follows `=` or is the next argument. */
const SECRET_FLAG = /^--?[a-z-]*(?:user|password|token|discovery)(?:=|$)/;
const CREDENTIALS = /\/\/[^/\s]*@/g;

/**
 * `/debug/vars`: the command line and memory usage under the names of Go's expvar, plus variables
 * that the process adds. The path needs no authentication, so secrets are redacted.
 */
export function debugVars(view: Pick<NodeView, 'debugVars'>): string {
  const { heapUsed, heapTotal, rss } = process.memoryUsage();
  const vars = {
    cmdline: withoutSecrets(process.argv),
    memstats: { Alloc: heapUsed, Sys: rss, HeapAlloc: heapUsed, HeapSys: heapTotal },
    ...view.debugVars?.(),
  };
  const lines = Object.entries(vars).map(([name, value]) => `"${name}": ${JSON.stringify(value)}`);
  return `{\n${lines.join(',\n')}\n}\n`;
}

function withoutSecrets(argv: readonly string[]): string[] {
  return argv.map((arg, i) => {
    const before = argv[i - 1] ?? '';
    if (SECRET_FLAG.test(before) && !before.includes('=')) return '...';
    if (SECRET_FLAG.test(arg)) return arg.replace(/=.*/s, '=...');
    return arg.replace(CREDENTIALS, '//...@');
  });
}
