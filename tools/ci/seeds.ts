/**
 * The seeds of random tests. A regular run uses fixed seeds and saved failures, so the same behavior
 * always gets the same result. A search uses `FRESH_SEED`, and saves what fails.
 */
import { randomInt } from 'node:crypto';
import * as path from 'node:path';
import { formatJson, listFiles, readJson, writeAtomically } from '../workspace/files.js';

/** Has the layout of the repository. A file becomes a regression test when it is copied there. */
export const FAILURES_FOLDER = 'dist/failures';
export const SAVED_SEEDS_FOLDER = 'tools/ci/saved-seeds';

/** A test file or a shell command that failed, and the variables that repeat its cases. */
export type SeedRecord = ({ readonly file: string } | { readonly command: string }) & {
  readonly variables: Readonly<Record<string, string>>;
};

export function drawFreshSeed(): number {
  return randomInt(2, 1_000_000);
}

/** Sets `FRESH_SEED` for a search, unless it is set already, and removes it for a regular run. */
export function chooseSeed(isSearch: boolean, env: NodeJS.ProcessEnv): void {
  if (!isSearch) return void delete env['FRESH_SEED'];
  env['FRESH_SEED'] ||= String(drawFreshSeed());
  console.log(`FRESH_SEED=${env['FRESH_SEED']}`);
}

/** Adds the fresh seed to the record, and saves it. Does nothing in a regular run. */
export function saveFailedSeed(root: string, record: SeedRecord): void {
  const seed = process.env['FRESH_SEED'];
  if (seed === undefined) return;
  const subject = 'file' in record ? record.file.replace(/\.spec\.ts$/, '') : record.command;
  const words = [subject, ...Object.entries(record.variables).flat(), seed];
  const name = words.join('-').replace(/\W+/g, '-').toLowerCase();
  const file = `${FAILURES_FOLDER}/${SAVED_SEEDS_FOLDER}/${name}.json`;
  const variables = { ...record.variables, FRESH_SEED: seed };
  writeAtomically(path.join(root, file), formatJson({ ...record, variables }));
  console.log(`saved: ${file}`);
}

export function savedSeeds(root: string): SeedRecord[] {
  return listFiles(root, SAVED_SEEDS_FOLDER)
    .filter((file) => file.endsWith('.json'))
    .map((file) => readJson<SeedRecord>(root, file));
}
