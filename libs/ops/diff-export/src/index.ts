export { decodeBase64, encodeBase64 } from './base64.js';
export { type KeyChange, changesBetween, kindOf } from './changes.js';
export { type EditForm, fromEdit, joined, toEdit } from './edited-value.js';
export { bytesFields, valueFields } from './entry-json.js';
export { type FileEntry, entryLine, headLine, safeJson } from './export-format.js';
export {
  type ImportEntry,
  type LinesFacts,
  type Renaming,
  beginsWith,
  readImportFile,
  renamed,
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
export { valueDiff } from './value-diff.js';
export { type ImportStore, Importer } from './importer.js';
export { PageLimit } from './page-limit.js';
