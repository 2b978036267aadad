/** Decides which copy of the data is the cluster. See README.md. */
export { type DataCopy, copyAt, copyOfSummary } from './model/data-copy.js';
export {
  areForked,
  copiesAhead,
  haveDifferentBackups,
  isSameCluster,
  lineageOf,
  lostEntries,
  newestCopy,
  newestFirst,
  retainedIndex,
} from './model/lineage.js';
export { formsQuorum, isServing, votersOf } from './model/quorum.js';
