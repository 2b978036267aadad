/** The Python and Go packages, each as one file that a program can copy. */
import { ROOT, readText } from '../workspace/files.js';

const PYTHON = 'libs/client/python/conclave/__init__.py';
const GO = 'libs/client/go/conclave/conclave.go';

const notice = (source: string): string => `Code generated from ${source}. DO NOT EDIT.`;

export function singleFileClients(): [file: string, text: string][] {
  const go = readText(ROOT, GO)
    .replace('// Package conclave is', '// This file is')
    .replace(/^package conclave$/m, 'package main');
  return [
    ['examples/http/conclave.py', `# ${notice(PYTHON)}\n${readText(ROOT, PYTHON)}`],
    ['examples/http/conclave.go', `// ${notice(GO)}\n\n${go}`],
  ];
}
