/** Produces rows in format 1, to test their reader. */
import { type EngineRow, assertDefined, equalBytes } from '@conclave/base';
import { PACKED_OVERHEAD_MAX, decodeVersionRow, packVersion } from '../encoding/packed-version.js';
import {
  CHECKPOINT_KIND,
  INDEX_KIND,
  LEGACY_FORMAT,
  VERSION_KIND,
  copiedIndexRow,
  encodeNumber,
  metaRow,
} from '../encoding/rows.js';

/** A size of 0 in one byte, and a checksum. */
const RECORD_FIELDS_BYTES = 5;
/** Format 1 stores index rows with a finished compaction, so the reader must repeat the compaction. */
const OMITTED_ROWS = [metaRow('checkpoint'), metaRow('finished')];

export function toFormat1(rows: readonly EngineRow[]): EngineRow[] {
  return rows.flatMap((row) => {
    const { key } = row;
    if (key[0] === VERSION_KIND) return [row, indexRowOf(row)];
    if (key[0] === INDEX_KIND || key[0] === CHECKPOINT_KIND) return [];
    if (OMITTED_ROWS.some((omitted) => equalBytes(omitted, key))) return [];
    return equalBytes(key, metaRow('format')) ? { key, value: encodeNumber(LEGACY_FORMAT) } : row;
  });
}

function indexRowOf(row: EngineRow): EngineRow {
  const { key, version } = assertDefined(decodeVersionRow(row), 'the version row is valid');
  const value = new Uint8Array(1 + PACKED_OVERHEAD_MAX + key.length);
  value[0] = LEGACY_FORMAT;
  const end = packVersion(value, 1, key, { ...version, size: 0 }) - RECORD_FIELDS_BYTES;
  return { key: copiedIndexRow(version.main, version.sub), value: value.subarray(0, end) };
}
