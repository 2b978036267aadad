/**
 * `__complete`, which the completion scripts call on each Tab. Its arguments are the words of the
 * line, and the last one is being completed. The output has etcdctl's (Cobra's) format, so
 * etcdctl's scripts work too: one line per candidate with a tab before its description, and then
 * `:` and the sum of the directives.
 */
import { type CommandRunner, programOf } from '../../shared/command.js';
import { type Candidate, completionAt } from './complete.js';

/** Cobra's shell directives. */
const NO_SPACE = 2;
const NO_FILES = 4;
const DIRECTORIES = 16;

export const runComplete: CommandRunner = async (call) => {
  const { args: line, commands, out, environment } = call;
  // `conclavectl etcdctl ...`
  const words = line.length > 1 && programOf(line[0]) !== null ? line.slice(1) : line;
  const completion = completionAt(words, commands);
  const resolve = async (): Promise<readonly [readonly Candidate[], number]> => {
    switch (completion.type) {
      case 'file':
        return [[], 0];
      case 'dir':
        return [[], DIRECTORIES];
      case 'these':
        return [completion.candidates, NO_FILES];
      case 'format': {
        const { formats = ['simple'] } = await completion.command.load();
        const matching = formats.filter((format) => format.startsWith(completion.typed));
        return [matching.map((text) => ({ text, about: '' })), NO_FILES];
      }
      default: {
        const { clusterCandidates } = await import('./cluster-candidates.js');
        const isEtcdctl = call.program === 'etcdctl' || line[0] === 'etcdctl';
        const kind = completion.type === 'member' && isEtcdctl ? 'member-id' : completion.type;
        const found = await clusterCandidates(kind, words, environment);
        // No space follows a key prefix, so that completion can continue.
        const isOpen = found.some(({ text }) => text.endsWith('/'));
        return [found, NO_FILES + (isOpen ? NO_SPACE : 0)];
      }
    }
  };
  const [candidates, directive] = await resolve();
  for (const { text, about } of candidates) out.line(about === '' ? text : `${text}\t${about}`);
  out.print(`:${directive}`);
  return 0;
};
