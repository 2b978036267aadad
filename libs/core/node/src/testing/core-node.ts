/** Runs a member in this process, without any optional feature. Its data and its client socket are in `directory`. */
import { join } from 'node:path';
import { NODE_CATALOGUE, Telemetry } from '@conclave/telemetry';
import type { MethodDescriptor } from '@conclave/wire';
import { Client, credentials } from '@grpc/grpc-js';
import { loadNodeConfig } from '../config/load-config.js';
import type { NodeFeatures } from '../node-features.js';
import { ConclaveNode } from '../node.js';

function unused(): never {
  throw new Error('the core called a feature that no flag has enabled');
}

const NO_FEATURES: NodeFeatures = {
  startup: {
    findMembers: unused,
    backups: {
      restoreFlags: () => null,
      read: async () => ({ isBackupUsed: false, point: null }),
      removeFirstStartMark: async () => undefined,
      readEnd: async () => null,
      restore: unused,
    },
    etcdData: { needsConversion: async () => false, convert: unused },
  },
  prepare: () => ({ observeCalls: (handler) => handler, attach: () => [] }),
};

export async function start(
  directory: string,
  flags: readonly string[] = [],
): Promise<ConclaveNode> {
  const args = [
    `--data-dir=${join(directory, 'data')}`,
    `--listen-client-urls=unix://${join(directory, 'clients')}`,
    `--advertise-client-urls=unix://${join(directory, 'clients')}`,
    '--listen-peer-urls=http://127.0.0.1:0',
    '--log-segment-bytes=65536',
    ...flags,
  ];
  const loaded = loadNodeConfig(args, {}, { flagGroups: [], read: () => ({}) });
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  const log = { level: 'error', format: 'json', outputs: ['stderr'] } as const;
  const telemetry = new Telemetry({ log, catalogue: NODE_CATALOGUE });
  const fatal = (message: string): never => {
    throw new Error(message);
  };
  const hooks = { fatal, removed: unused, failpoints: null };
  const node = await ConclaveNode.open(loaded.config, telemetry, null, hooks, NO_FEATURES);
  await node.listenForPeers();
  await node.serveClients();
  return node;
}

export function call<Request, Response>(
  directory: string,
  { path, request, response }: MethodDescriptor<Request, Response>,
  fields: Partial<Request>,
): Promise<Response> {
  const client = new Client(`unix://${join(directory, 'clients')}`, credentials.createInsecure(), {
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
