/**
 * `__complete`: what the scripts of `completion` ask with each press of the key; the words behind it are those
 * of the line, the last one being typed. Answers as etcdctl's does, so that its scripts may ask, too: a line
 * for each candidate, a tab and what it is; then `:` and the sum of what the shell is to do.
 */
import { type Run, programOf } from '../commands/command.js';
import { type Candidate, wantedAt } from './complete.js';

/** What a shell is to do. */
const NO_SPACE = 2;
const NO_FILES = 4;
const DIRECTORIES = 16;

export const runComplete: Run = async ({ args: line, commands, out, environment }) => {
  // `conclavectl etcdctl ...`
  const words = line.length > 1 && programOf(line[0]) !== null ? line.slice(1) : line;
  const wanted = wantedAt(words, commands);
  const answer = async (): Promise<readonly [readonly Candidate[], number]> => {
    switch (wanted.type) {
      case 'file':
        return [[], 0];
      case 'dir':
        return [[], DIRECTORIES];
      case 'these':
        return [wanted.candidates, NO_FILES];
      default: {
        const { knownToCluster } = await import('./cluster-candidates.js');
        const found = await knownToCluster(wanted.type, words, environment);
        // A directory of keys is gone on with.
        const isOpen = found.some(({ text }) => text.endsWith('/'));
        return [found, NO_FILES + (isOpen ? NO_SPACE : 0)];
      }
    }
  };
  const [candidates, told] = await answer();
  for (const { text, about } of candidates) out.line(about === '' ? text : `${text}\t${about}`);
  out.print(`:${told}`);
  return 0;
};
