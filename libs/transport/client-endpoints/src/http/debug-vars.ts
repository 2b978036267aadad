/**
 * `/debug/vars`: the command line and memory usage under the names of Go's expvar, plus variables
 * that the process adds. The path needs no authentication, so secrets are redacted.
 */
import type { NodeView } from '../node-view.js';

/** The value follows `=` or is the next argument. */
const SECRET_FLAG = /^--?[a-z-]*(?:user|password|token|discovery)(?:=|$)/;
const CREDENTIALS = /\/\/[^/\s]*@/g;

export function debugVars(view: Pick<NodeView, 'debugVars'>): string {
  const { heapUsed, heapTotal, rss } = process.memoryUsage();
  const vars = {
    cmdline: withoutSecrets(process.argv),
    memstats: { Alloc: heapUsed, Sys: rss, HeapAlloc: heapUsed, HeapSys: heapTotal },
    ...view.debugVars?.(),
  };
  const lines = Object.entries(vars).map(([name, value]) => `"${name}": ${JSON.stringify(value)}`);
  return `{\n${lines.join(',\n')}\n}\n`;
}

function withoutSecrets(argv: readonly string[]): string[] {
  return argv.map((arg, i) => {
    const before = argv[i - 1] ?? '';
    if (SECRET_FLAG.test(before) && !before.includes('=')) return '...';
    if (SECRET_FLAG.test(arg)) return arg.replace(/=.*/s, '=...');
    return arg.replace(CREDENTIALS, '//...@');
  });
}
