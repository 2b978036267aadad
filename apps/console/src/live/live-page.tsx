/** The Live page, with views for changes, locks and leases. */
import type { VNode } from 'preact';
import { Page } from '../components/layout.js';
import { route, routeHref } from '../route.js';
import { ChangesView } from './changes-view.js';
import { LeasesView } from './leases-view.js';
import { LocksView } from './locks-view.js';

const VIEWS = [
  {
    name: 'changes',
    title: 'Changes',
    about: 'Watch key changes in real time.',
    Component: ChangesView,
  },
  {
    name: 'locks',
    title: 'Locks',
    about: 'Holders and waiters of locks, semaphores and elections.',
    Component: LocksView,
  },
  {
    name: 'leases',
    title: 'Leases',
    about: 'Active leases. When a lease expires, its attached keys are deleted.',
    Component: LeasesView,
  },
] as const;

export function LivePage(): VNode {
  const view = VIEWS.find(({ name }) => name === route.value.params['view']) ?? VIEWS[0];
  const links = VIEWS.map(({ name, title }) => (
    <a
      key={name}
      href={routeHref('live', { view: name })}
      aria-current={name === view.name ? 'page' : undefined}
    >
      {title}
    </a>
  ));
  return (
    <Page
      title={view === VIEWS[0] ? 'Live changes' : view.title}
      description={view.about}
      actions={
        <nav class="views" aria-label="Views">
          {links}
        </nav>
      }
    >
      <view.Component key={view.name} />
    </Page>
  );
}
