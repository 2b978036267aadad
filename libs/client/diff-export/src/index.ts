export { type KeyDifference, changesBetween, differenceKind } from './changes.js';
export { type EditForm, fromEditorText, toEditorText } from './edited-value.js';
export { mergeEdits } from './merge-edits.js';
export { deleteUnleased } from './delete-unleased.js';
export {
  type FileEntry,
  bytesFields,
  entryLine,
  exportHeaderLine,
  safeJson,
  valueFields,
} from './export-format.js';
export {
  type ImportEntry,
  type ImportFileSummary,
  type PrefixMapping,
  beginsWith,
  mapKey,
  readImportFile,
  validateImportFile,
} from './import-file.js';
export {
  type ImportRules,
  type ImportStore,
  Importer,
  isLarge,
  unchangedSince,
} from './importer.js';
export {
  type OneLineForm,
  indentedJson,
  isJson,
  oneLineFormOf,
  oneLineJson,
} from './indented-json.js';
export {
  type KubernetesValue,
  isKubernetes,
  kubernetesFormat,
  kubernetesValue,
} from './kubernetes/stored-value.js';
export { type FieldContent, RawMessageReader } from './protobuf-reader.js';
export { type ViewOptions, readableDiff, readableValue } from './readable-value.js';
export { valueDiff } from './value-diff.js';
export { applyRollback } from './apply-rollback.js';
export { PageLimit } from './page-limit.js';
export {
  type PlannedChange,
  type RollbackRules,
  type RollbackStep,
  type RollbackStore,
  SKIP_REASON_TEXTS,
  type SkipReason,
  leaseToUndo,
  planRollback,
  revisionAtTime,
  stepOf,
} from './rollback.js';
export { TXN_OPS_DEFAULT } from './txn-batch.js';
