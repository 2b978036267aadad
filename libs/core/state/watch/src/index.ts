export type { RangeWatchers, WatchersByRange } from './watch-survey.js';
export { publishEntry } from './publish-entry.js';
export { type FutureWatcher, WatchDispatcher } from './watch-dispatcher.js';
export type { WatchHub, WatchOptions, WatchPermissions, WatchSink, WatchStream } from './types.js';
