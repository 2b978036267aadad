export { decodeBase64, encodeBase64 } from './base64.js';
export { type KeyDifference, changesBetween, differenceKind } from './changes.js';
export { type EditForm, fromEditorText, mergeEdits, toEditorText } from './edited-value.js';
export { bytesFields, valueFields } from './entry-json.js';
export { type FileEntry, entryLine, exportHeaderLine, safeJson } from './export-format.js';
export {
  type ImportEntry,
  type ImportFileSummary,
  type PrefixMapping,
  beginsWith,
  readImportFile,
  mapKey,
  validateImportFile,
} from './import-file.js';
export { type ImportRules, isLarge, unchangedSince } from './import-batch.js';
export {
  type OneLineForm,
  indentedJson,
  isJson,
  oneLineFormOf,
  oneLineJson,
} from './indented-json.js';
export {
  type KubernetesFormat,
  type KubernetesValue,
  isKubernetes,
  kubernetesFormat,
  kubernetesValue,
} from './kubernetes/stored-value.js';
export { type FieldContent, RawMessageReader } from './protobuf-reader.js';
export { type ViewOptions, readableDiff, readableValue } from './readable-value.js';
export { valueDiff } from './value-diff.js';
export { type ImportStore, Importer } from './importer.js';
export { PageLimit } from './page-limit.js';
export { type StepResult, applyRollback } from './rollback/apply-rollback.js';
export { revisionAtTime } from './rollback/revision-at-time.js';
export {
  type PlannedChange,
  type RollbackRules,
  type RollbackStep,
  type RollbackStore,
  SKIP_REASON_TEXTS,
  type SkipReason,
  planRollback,
  stepOf,
} from './rollback/rollback-plan.js';
export { TXN_OPS_DEFAULT } from './txn-batch.js';
