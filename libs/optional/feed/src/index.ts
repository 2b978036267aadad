/** Publishes changes to NATS JetStream. See README.md. */
export { Feed } from './feed.js';
export { FeedChecker } from './feed-checker.js';
export { Header } from './message.js';
export { FEED_FLAGS, type FeedOptions, type FlagReader, feedOptions } from './options.js';
export { keyOfSubject, unescapeKey } from './subject.js';
