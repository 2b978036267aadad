import {
  type CallHandler,
  NO_PROBE,
  type Probe,
  type RequestHeaders,
  SessionMetadata,
  Status,
  type TraceSpan,
  type Tracer,
  type UnaryResponder,
  type UnaryServerCall,
  peerAt,
} from '@conclave/base';
import { KvService } from '@conclave/wire';
import { etcdServices } from './etcd-services.js';
import { ClientVersions } from './call-metrics.js';

const [OK, FAILS, HANGS] = [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)];

/** Responds, fails or hangs, depending on the request. */
class FakeHandler implements CallHandler {
  headers: RequestHeaders | null = null;
  cancelled = 0;

  open(): never {
    throw new Error('a unary call must not be opened');
  }

  unary(headers: RequestHeaders) {
    this.headers = headers;
    return {
      handle: (responder: UnaryResponder, callId: number, bytes: Uint8Array): UnaryServerCall => {
        const cancel = (): void => void this.cancelled++;
        const call = { callId, requestBytes: bytes.length, isFinished: false, cancel };
        if (bytes === OK) responder.onResponse(call, bytes);
        if (bytes === FAILS) responder.onError(call, Status.NOT_FOUND, 'no');
        return call;
      },
      flush: () => undefined,
    };
  }
}

function headersWith(...metadata: [string, string][]): RequestHeaders {
  const { path: method } = KvService.put;
  return { method, metadata: new Map(metadata), timeoutMs: null, peer: peerAt('10.0.0.1:5') };
}

function serviceFor(handler: CallHandler, lines: string[] = [], tracer: Tracer | null = null) {
  let nowMs = 0;
  const record = (...words: unknown[]): void => void lines.push(JSON.stringify(words));
  const meter = {
    probe: { ...NO_PROBE, count: record, observe: record, log: record },
    extensive: true,
    slowMs: 5,
    nowMs: () => (nowMs += 10),
  };
  const service = etcdServices(handler, handler, meter, tracer).get(KvService.put.service);
  lines.length = 0;
  return service as CallHandler;
}

const IDLE = { send: () => true, pauseInput: () => undefined, resumeInput: () => undefined };
const IGNORE: UnaryResponder = { onResponse: () => undefined, onError: () => undefined };

function handled(lines: readonly string[]): string[] {
  const counted = lines.filter((line) => line.startsWith('["grpc_server_handled_total",1'));
  return counted.map((line) => /"grpc_code":"(\w+)"/.exec(line)?.[1] ?? line);
}

test.each([
  ['OK', OK],
  ['NotFound', FAILS],
  ['Canceled', HANGS],
])('counts an opened unary call that ends with %s once', (code, bytes) => {
  const lines: string[] = [];
  const handler = new FakeHandler();
  const events = serviceFor(handler, lines).open({
    headers: headersWith(),
    ...IDLE,
    end: () => undefined,
  });
  events.message(bytes);
  events.message(bytes);
  events.cancelled();
  expect(handled(lines)).toEqual([code]);
  expect(lines.filter((line) => line.includes('grpc_server_msg_received_total'))).toHaveLength(1);
  expect(handler.cancelled).toBe(bytes === HANGS ? 1 : 0);
});

test.each([
  ['halfClosed', 'Unknown'],
  ['cancelled', 'Canceled'],
] as const)('counts a unary call that is %s before its request arrives', (event, code) => {
  const lines: string[] = [];
  const call = { headers: headersWith(), ...IDLE, end: () => undefined };
  serviceFor(new FakeHandler(), lines).open(call)[event]();
  expect(lines.filter((line) => line.includes('grpc_server_started_total'))).toHaveLength(1);
  expect(handled(lines)).toEqual([code]);
});

test('removes the session metadata that a client sends', () => {
  const handler = new FakeHandler();
  serviceFor(handler).unary?.(
    headersWith([SessionMetadata.SESSION, '0123456789abcdef'], ['a', 'b']),
  );
  expect([...(handler.headers?.metadata ?? [])]).toEqual([['a', 'b']]);
});

test('serves sampled and unsampled calls through the unary interface', () => {
  const events: string[] = [];
  const span: TraceSpan = {
    traceparent: 'ours',
    contextBytes: () => new Uint8Array(25),
    child: () => span,
    mark: (event) => void events.push(event),
    set: (name, value) => void events.push(`${name}=${value}`),
    end: (failure) => void events.push(`end ${failure}`),
  };
  const samples = [null, span];
  const tracer = { call: () => samples.shift() ?? null, resume: () => null };
  const handler = new FakeHandler();
  const unary = serviceFor(handler, [], tracer).unary?.(headersWith());
  expect(unary?.handle(IGNORE, 1, OK, null, null).isFinished).toBe(true);
  expect([handler.headers?.trace, events]).toEqual([undefined, []]);
  unary?.handle(IGNORE, 2, OK, null, null);
  expect(handler.headers?.trace).toBe(span);
  expect(handler.headers?.metadata.get('traceparent')).toBe('ours');
  expect(events).toEqual(['reply', 'rpc.grpc.status_code=0', 'end ']);
});

test('invented versions neither add labels without limit nor hide a real version', () => {
  const labels: unknown[] = [];
  const probe: Probe = {
    ...NO_PROBE,
    count: (_name, _by, each) => void labels.push(each?.['client_api_version']),
  };
  const versions = new ClientVersions(probe);
  const call = (version: string): void =>
    versions.seriesOf(new Map([['client-api-version', version]]), true)?.add(1);
  for (let i = 0; i < 1_000; i++) call(`3.${i + 20}.0`);
  call('3.6.9');
  expect(labels.at(-1)).toBe('3.6');
  expect(new Set(labels).size).toBe(66);
});
