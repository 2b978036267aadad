/** Extracts code blocks from Markdown pages, so that tests can run the documented commands. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from './paths.js';

/** A command in a `console` block, and the output that the page shows for it. */
export interface ConsoleStep {
  readonly command: string;
  readonly output: string;
}

/** Returns the fenced blocks of one language, from the whole page or from the section `heading`. */
export function codeBlocks(page: string, language: string, heading?: string): string[] {
  const text = readFileSync(join(REPO_ROOT, page), 'utf8');
  const section =
    heading === undefined
      ? text
      : text.split(/^##+ /m).find((part) => part.startsWith(`${heading}\n`));
  const blocks = [...(section ?? '').matchAll(/^( *)```(\w+)\n(.*?)^ *```$/gms)]
    .filter((match) => match[2] === language)
    .map(([, indent, , code = '']) => code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''));
  if (blocks.length === 0) {
    throw new Error(`${page} has no ${language} block in ${heading ?? 'any section'}`);
  }
  return blocks;
}

/** Splits the `console` blocks of a page or section into commands and their output. */
export function consoleSteps(page: string, heading?: string): ConsoleStep[] {
  return codeBlocks(page, 'console', heading)
    .flatMap((block) => block.split(/^\$ /m).slice(1))
    .map((step) => {
      const [command = '', ...output] = step.split('\n');
      return { command, output: output.join('\n').trim() };
    });
}

/** Returns a regular expression source for documented output, in which `...` matches any text. */
export function outputPattern(output: string): string {
  return output
    .split('...')
    .map((literal) => literal.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&'))
    .join('[^]*');
}
