/** The Python package, as one file that a program can copy. */
import { ROOT, readText } from '../workspace/files.js';

const PYTHON = 'libs/client/python/conclave/__init__.py';

const notice = (source: string): string => `Code generated from ${source}. DO NOT EDIT.`;

export function singleFileClients(): [file: string, text: string][] {
  return [['examples/http/conclave.py', `# ${notice(PYTHON)}\n${readText(ROOT, PYTHON)}`]];
}
