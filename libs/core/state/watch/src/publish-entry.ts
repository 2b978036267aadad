import type { MvccEvent } from '@conclave/mvcc';
import type { WatchHub } from './types.js';

/**
 * Publishes the events of one log entry, one revision at a time. Only an import entry contains more
 * than one revision.
 */
export function publishEntry(watches: WatchHub, events: readonly MvccEvent[]): void {
  const last = events.at(-1);
  if (last === undefined) return;
  if (events[0]?.main === last.main) return watches.publish(last.main, events);
  for (let from = 0; from < events.length;) {
    const { main } = events[from] as MvccEvent;
    let to = from + 1;
    while (events[to]?.main === main) to++;
    watches.publish(main, events.slice(from, to));
    from = to;
  }
}
