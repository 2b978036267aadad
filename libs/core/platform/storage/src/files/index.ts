/** Durable file operations, without the rest of the package. */
export {
  type FileAccess,
  ignoreUnsupported,
  makeDirectoryDurablySync,
  removeDurablySync,
  renameDurably,
  renameDurablySync,
  syncParentSync,
  writeFileDurably,
  writeFileDurablySync,
} from './durable-file.js';
export { differs } from './file-system.js';
export { rejectMissingVolume } from './missing-volume.js';
