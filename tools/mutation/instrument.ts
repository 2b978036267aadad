/**
 * Generates mutants with Stryker's instrumenter. It compiles all mutants of a file into one source, in
 * which a call to a global function selects the active one. Stryker's runners are not used, because they
 * would start Jest for each mutant.
 */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ROOT, readText } from '../workspace/files.js';
import { type Mutation, type Span, mutantKeys } from './mutant-keys.js';

export interface Mutant {
  /** Identifies the mutant in the instrumented source. */
  readonly id: string;
  readonly file: string;
  readonly line: number;
  /** Identifies the mutant within its file, also after unrelated edits. */
  readonly key: string;
}

export interface Instrumented {
  /** The instrumented sources by absolute path. */
  readonly sources: Record<string, string>;
  readonly mutants: Mutant[];
}

// The libraries are not installed when types are checked, so the parts in use are declared here.
interface SourceFile {
  readonly name: string;
  readonly content: string;
}
type StrykerMutant = Mutation & { readonly id: string; readonly fileName: string };
interface Stryker {
  Instrumenter: new (logger: object) => {
    instrument(
      files: SourceFile[],
      options: object,
    ): Promise<{ files: SourceFile[]; mutants: StrykerMutant[] }>;
  };
}
interface SyntaxNode extends Span {
  readonly type: string;
  readonly name?: string;
  readonly id?: SyntaxNode;
  readonly key?: SyntaxNode;
  readonly declaration?: SyntaxNode | null;
  readonly declarations?: SyntaxNode[];
  readonly body?: { readonly body: SyntaxNode[] };
}
interface Babel {
  parse(source: string, options: object): { program: { body: SyntaxNode[] }; comments: Span[] };
}

const SILENT_LOGGER = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false };

/** Installs this folder's dependencies if they do not match its lock file. */
export function installInstrumenter(): void {
  const lock = readText(__dirname, 'package-lock.json');
  const stamp = path.join(__dirname, 'node_modules/.conclave-installed');
  if (fs.existsSync(stamp) && fs.readFileSync(stamp, 'utf8') === lock) return;
  const args = ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  execFileSync('npm', args, { cwd: __dirname, stdio: ['ignore', 2, 2] });
  fs.writeFileSync(stamp, lock);
}

export async function instrument(paths: readonly string[]): Promise<Instrumented> {
  const { Instrumenter } = require('@stryker-mutator/instrumenter') as Stryker;
  const originals = paths.map((name) => ({ name, content: readText(ROOT, name), mutate: true }));
  // `test-process.ts` defines the functions that the header would.
  const options = { plugins: null, excludedMutations: [], ignorers: [], noHeader: true };
  const { files, mutants } = await new Instrumenter(SILENT_LOGGER).instrument(originals, options);
  return {
    sources: Object.fromEntries(files.map((file) => [path.join(ROOT, file.name), file.content])),
    mutants: originals.flatMap((file) =>
      identify(
        file,
        mutants.filter(({ fileName }) => fileName === file.name),
      ),
    ),
  };
}

/** Removes the switches of all other mutants, which would double the time of a hot function. */
export function withOnly(
  sources: Instrumented['sources'],
  mutants: readonly Mutant[],
): Instrumented['sources'] {
  const ids = new Set(mutants.map(({ id }) => id));
  const strip = (source: string): string =>
    source.replace(/stryMutAct_9fa48\("(\d+)"\)/g, (call, id) => (ids.has(id) ? call : 'false'));
  return Object.fromEntries(Object.entries(sources).map(([file, text]) => [file, strip(text)]));
}

function identify({ name: file, content }: SourceFile, mutants: StrykerMutant[]): Mutant[] {
  const { parse } = require('@babel/parser') as Babel;
  const { program, comments } = parse(content, { sourceType: 'module', plugins: ['typescript'] });
  const scopes = program.body
    .map((node) => node.declaration ?? node)
    .flatMap((node) => (node.type === 'ClassDeclaration' ? node.body!.body : [node]))
    .map((node) => ({ start: node.start, end: node.end, name: nameOf(node) }));
  const keys = mutantKeys({ text: content, comments, scopes }, mutants);
  return mutants.map(({ id, location }, i) => ({
    id,
    file,
    line: location.start.line + 1,
    key: keys[i]!,
  }));
}

function nameOf(node: SyntaxNode): string {
  const inner = node.key ?? node.id ?? node.declarations?.[0];
  return node.name ?? (inner ? nameOf(inner) : '');
}
