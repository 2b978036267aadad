/** Tests tracing and slow-request logging. `client-endpoints.spec.ts` tests the metrics. */
import {
  type CallHandler,
  NO_PROBE,
  peerAt,
  type ServerCall,
  type ServerCallEvents,
  Status,
  TraceMetadata,
  type Tracer,
  type TraceSpan,
  WRITE_ID,
} from '@conclave/base';
import { KvService, LeaseService, WatchService } from '@conclave/wire';
import { etcdServices } from './etcd-services.js';

const lines: string[] = [];
const SPAN: TraceSpan = {
  traceparent: 'ours',
  contextBytes: () => new Uint8Array(25),
  child: () => SPAN,
  mark: (event) => void lines.push(`mark ${event}`),
  set: (name, value) => void lines.push(`${name}=${value}`),
  end: (failure = '') => void lines.push(`end ${failure}`),
};
/** Samples every call and records its arguments. */
const SAMPLES: Tracer = {
  call: (headers, mayBegin) => {
    lines.push(`${headers.method} ${mayBegin}`);
    return SPAN;
  },
  resume: () => null,
};

class Echo implements CallHandler {
  readonly calls: ServerCall[] = [];

  open(call: ServerCall): ServerCallEvents {
    this.calls.push(call);
    return {
      message: (bytes) => {
        call.send(bytes);
        call.send(bytes);
        call.end(bytes.length === 0 ? Status.NOT_FOUND : Status.OK, '');
      },
      halfClosed: () => undefined,
      cancelled: () => void lines.push('handler cancelled'),
      drained: () => undefined,
    };
  }
}

function open(
  method: string,
  echo: Echo,
  tracer: Tracer | null = SAMPLES,
  metadata = new Map<string, string>([[TraceMetadata.PARENT, 'theirs']]),
): ServerCallEvents {
  lines.length = 0;
  const meter = { probe: NO_PROBE, extensive: false, nowMs: () => 0 };
  const service = method.slice(1, method.lastIndexOf('/'));
  const handler = etcdServices(echo, echo, meter, tracer).get(service) as CallHandler;
  return handler.open({
    headers: { method, metadata, timeoutMs: null, peer: peerAt('p') },
    send: () => true,
    end: () => undefined,
    pauseInput: () => undefined,
    resumeInput: () => undefined,
  });
}

test('a sampled call propagates its span, marks the first response and records the status', () => {
  const echo = new Echo();
  open(KvService.put.path, echo).message(Uint8Array.of(1));
  expect(lines).toEqual([
    `${KvService.put.path} true`,
    'mark reply',
    'rpc.grpc.status_code=0',
    'end ',
  ]);
  const headers = echo.calls[0]?.headers;
  expect(headers?.trace).toBe(SPAN);
  expect(headers?.metadata.get(TraceMetadata.PARENT)).toBe('ours');
});

test('a failed or cancelled call ends its span with the reason', () => {
  open(KvService.put.path, new Echo()).message(Uint8Array.of());
  expect(lines.slice(-2)).toEqual(['rpc.grpc.status_code=5', 'end code 5']);
  open(KvService.put.path, new Echo()).cancelled();
  expect(lines.slice(1)).toEqual([
    'rpc.grpc.status_code=1',
    'end canceled by the client',
    'handler cancelled',
  ]);
  open(KvService.put.path, new Echo()).halfClosed();
  expect(lines.slice(1, 3)).toEqual(['rpc.grpc.status_code=2', 'end EOF']);
});

test.each([WatchService.watch.path, LeaseService.leaseKeepAlive.path])(
  'creates no span for the long-lived stream %s, or if tracing is off',
  (method) => {
    for (const [path, tracer] of [
      [method, SAMPLES],
      [KvService.put.path, null],
    ] as const) {
      const echo = new Echo();
      open(path, echo, tracer).message(Uint8Array.of(1));
      expect(lines).toEqual([]);
      expect(echo.calls[0]?.headers.trace).toBeUndefined();
      expect(echo.calls[0]?.headers.metadata.get(TraceMetadata.PARENT)).toBe('theirs');
    }
  },
);

test('logs a slow unary call, but not a long stream', () => {
  let nowMs = 0;
  const warned: unknown[] = [];
  const meter = {
    probe: { ...NO_PROBE, log: (...line: unknown[]) => void warned.push(line) },
    extensive: false,
    slowMs: 300,
    nowMs: () => nowMs,
  };
  const echo = new Echo();
  const services = etcdServices(echo, echo, meter);
  const call = (method: string, tookMs: number): void => {
    const service = method.slice(1, method.lastIndexOf('/'));
    const events = services.get(service)?.open({
      headers: { method, metadata: new Map(), timeoutMs: null, peer: peerAt('10.0.0.1:5') },
      send: () => true,
      end: () => undefined,
      pauseInput: () => undefined,
      resumeInput: () => undefined,
    });
    nowMs += tookMs;
    events?.message(Uint8Array.of(0x0a, 1, 0x61));
  };
  call(KvService.put.path, 300);
  call(WatchService.watch.path, 10_000);
  expect(warned).toEqual([]);
  call(KvService.put.path, 301);
  const fields = {
    'time spent': '301.000ms',
    remote: '10.0.0.1:5',
    'response type': KvService.put.path,
    'request size': 3,
    'response size': 6,
    'request content': 'key:"a"',
  };
  expect(warned).toEqual([['warn', 'request stats', fields]]);
  for (let i = 0; i < 150; i++) {
    nowMs = 20_000;
    call(KvService.put.path, 301);
  }
  expect(warned).toHaveLength(6);
  call(KvService.put.path, 1_000);
  expect(warned.at(-1)).toMatchObject(['warn', 'request stats', { 'omitted requests': 145 }]);
});

test('a write ID is rejected if the handler cannot deduplicate the method', () => {
  const echo = new Echo();
  const metadata = new Map([[WRITE_ID, '01900000-0000-7000-8000-000000000000']]);
  open(KvService.put.path, echo, SAMPLES, metadata).message(Uint8Array.of(1));
  expect(lines).toContain(`rpc.grpc.status_code=${Status.UNIMPLEMENTED}`);
  expect(echo.calls).toEqual([]);
});
