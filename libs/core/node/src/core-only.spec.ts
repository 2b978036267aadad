/** Runs a member with real files and sockets, and without any optional feature. It imports only the core. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Status, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { NODE_CATALOGUE, Telemetry } from '@conclave/telemetry';
import {
  ImportService,
  InsightService,
  KvService,
  type MethodDescriptor,
  V2Service,
} from '@conclave/wire';
import { Client, credentials } from '@grpc/grpc-js';
import { loadNodeConfig } from './config/load-config.js';
import type { NodeFeatures } from './node-features.js';
import { ConclaveNode } from './node.js';

const directory = mkdtempSync(join(tmpdir(), 'core-'));
const socket = join(directory, 'clients');
afterAll(() => rmSync(directory, { recursive: true }));

function unused(): never {
  throw new Error('the core called a feature that no flag has enabled');
}

const NO_FEATURES: NodeFeatures = {
  startup: {
    findMembers: unused,
    backups: {
      restoreFlags: () => null,
      read: async () => ({ isBackupUsed: false, point: null }),
      readEnd: async () => null,
      restore: unused,
    },
    etcdData: { needsConversion: async () => false, convert: unused },
    autoJoin: { transport: () => ({ send: unused }), routes: unused },
  },
  prepare: () => ({ observeCalls: (handler) => handler, attach: () => [] }),
};

async function start(): Promise<ConclaveNode> {
  const args = [
    `--data-dir=${join(directory, 'data')}`,
    `--listen-client-urls=unix://${socket}`,
    `--advertise-client-urls=unix://${socket}`,
    '--listen-peer-urls=http://127.0.0.1:0',
    '--log-segment-bytes=65536',
  ];
  const loaded = loadNodeConfig(args, {}, { flagGroups: [], read: () => ({}) });
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  const log = { level: 'error', format: 'json', outputs: ['stderr'] } as const;
  const telemetry = new Telemetry({ log, catalogue: NODE_CATALOGUE });
  const fatal = (message: string): never => {
    throw new Error(message);
  };
  const hooks = { fatal, removed: unused, failpoints: null, featureSupported: FEATURE_SUPPORTED };
  const node = await ConclaveNode.open(loaded.config, telemetry, null, hooks, NO_FEATURES);
  await node.listenForPeers();
  await node.serveClients();
  return node;
}

function call<Request, Response>(
  { path, request, response }: MethodDescriptor<Request, Response>,
  fields: Partial<Request>,
): Promise<Response> {
  const client = new Client(`unix://${socket}`, credentials.createInsecure(), {
    'grpc.use_local_subchannel_pool': 1,
  });
  const encode = (message: Request): Buffer => Buffer.from(request.encode(message));
  return new Promise<Response>((resolve, reject) => {
    client.makeUnaryRequest(
      path,
      encode,
      (bytes) => response.decode(bytes),
      request.create(fields),
      (error, result) => (error ? reject(error) : resolve(result as Response)),
    );
  }).finally(() => client.close());
}

test('the core alone stores a key across a restart, and serves no optional RPC', async () => {
  const key = encodeUtf8('a');
  const first = await start();
  try {
    await call(KvService.put, { key, value: encodeUtf8('1') });
    const optional = [
      call(V2Service.do, {}),
      call(InsightService.tree, {}),
      call(ImportService.step, {}),
    ];
    for (const result of await Promise.allSettled(optional)) {
      expect(result).toMatchObject({ reason: { code: Status.UNIMPLEMENTED } });
    }
  } finally {
    await first.stop();
  }
  const second = await start();
  try {
    const { kvs } = await call(KvService.range, { key });
    expect([second.opened.bootstrapped, kvs.map(({ value }) => decodeUtf8(value))]).toEqual([
      false,
      ['1'],
    ]);
  } finally {
    await second.stop();
  }
});
