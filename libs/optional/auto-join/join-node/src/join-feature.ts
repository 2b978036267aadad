import { attachAutoJoin } from '@conclave/admission';
import type { AssembledNode, NodeAttachment, StartupFeatures } from '@conclave/node';
import { joinHttp, joinTransport } from './join-http.js';

export const JOIN_AT_STARTUP: StartupFeatures['autoJoin'] = {
  transport: ({ peerTls, addresses }) => joinTransport(peerTls, addresses),
  routes: ({ config, addresses }, handle, next) => joinHttp(config, addresses, handle, next),
};

export function attachJoining(node: AssembledNode): NodeAttachment {
  const { config, member, opened } = node;
  if (config.autoJoin === null) return {};
  const transport = JOIN_AT_STARTUP.transport(node);
  const autoJoin = attachAutoJoin(member, {
    ...config.autoJoin,
    transport,
    store: opened.home.joinFile,
  });
  return {
    peerRoutes: (next) => JOIN_AT_STARTUP.routes(node, autoJoin.handle.bind(autoJoin), next),
  };
}
