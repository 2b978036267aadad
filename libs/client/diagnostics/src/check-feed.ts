/** Checks the change feed. */
import type { ClusterFacts, Finding } from './facts.js';
import { usesTls } from './url-schemes.js';

export function checkFeed({ members, authEnabled }: ClusterFacts): readonly Finding[] {
  if (!members.some(({ metrics }) => metrics?.value('conclave_feed_default_token') === 1))
    return [];
  const isProtected = authEnabled || members.some(({ member }) => member.clientURLs.some(usesTls));
  return [
    {
      level: isProtected ? 'warning' : 'note',
      code: 'default-feed-token',
      what: 'NATS accepts the default token, change-me',
      why: "any client that can connect to NATS can read every change, regardless of the store's TLS and authentication",
      cure: 'set a secret token in NATS, in --feed-nats-token-file and in the consumers. With Docker Compose, run: sh deploy/stack.sh secure-feed',
    },
  ];
}
