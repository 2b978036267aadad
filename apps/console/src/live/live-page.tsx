/** The Live page, with views for changes, locks and leases. */
import type { ComponentType, VNode } from 'preact';
import { Page } from '../components/layout.js';
import { route, routeHref } from '../route.js';
import { ChangesView } from './changes-view.js';
import { LeasesView } from './leases-view.js';
import { LocksView } from './locks-view.js';

interface View {
  readonly name: string;
  readonly title: string;
  readonly about: string;
  readonly Component: ComponentType;
}

const CHANGES: View = {
  name: 'changes',
  title: 'Changes',
  about: 'Watch key changes in real time.',
  Component: ChangesView,
};
const VIEWS: readonly View[] = [
  CHANGES,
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
];

export function LivePage(): VNode {
  const view = VIEWS.find(({ name }) => name === route.value.params['view']) ?? CHANGES;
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
      title={view === CHANGES ? 'Live changes' : view.title}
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
