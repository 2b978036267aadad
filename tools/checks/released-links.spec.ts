/** Programs and deployment files that are already released refer to these pages, so they must stay. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';

const DOCS = join(__dirname, '../../docs');

/** By the release that first referred to them. None of the references has an anchor. */
const PAGES = {
  e6a71f5: ['DEPLOY.md'],
  '8a0dfd4': ['MEMBERS.md', 'MIGRATE.md', 'SECURITY.md', 'START.md', 'TROUBLE.md'],
  '356e954': [
    'getting-started/docker-compose.md',
    'guides/operators/authentication.md',
    'guides/operators/helm.md',
    'guides/operators/membership.md',
    'guides/operators/migrate-from-etcd.md',
    'guides/operators/tls.md',
    'guides/operators/troubleshooting.md',
    'guides/operators/upgrade.md',
  ],
  e0f528a5: ['guides/operators/downgrade.md', 'guides/operators/kubeadm.md'],
  '0.2.0': ['guides/operators/emergencies.md', 'guides/operators/security.md'],
};

test.each(Object.entries(PAGES))('the pages that release %s refers to exist', (_, pages) => {
  expect(pages.filter((page) => !existsSync(join(DOCS, page)))).toEqual([]);
});
