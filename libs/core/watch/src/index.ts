export type { RangeWatchers, WatchersByRange } from './watch-survey.js';
export { publishEntry } from './publish-entry.js';
export { WatchRoom } from './watch-dispatcher.js';
export type { WatchHub, WatchOptions, WatchRights, WatchSink, WatchStream } from './types.js';
