/** Prints the lines of code in the core, without blank lines, comments, tests and generated files. */
import { ROOT, readText } from '../workspace/files.js';
import { isCore, readPackages } from '../workspace/packages.js';
import { isTestFile, listSources } from '../workspace/sources.js';

export function describeCoreSize(root: string): string {
  const packages = readPackages(root).filter(isCore);
  const lines = packages
    .flatMap(({ directory }) => listSources(root, `${directory}/src`))
    .filter((file) => !isTestFile(file) && !file.includes('/generated/'))
    .reduce((sum, file) => sum + countCodeLines(readText(root, file)), 0);
  return `The core has ${lines.toLocaleString('en')} lines of code in ${packages.length} packages.`;
}

function countCodeLines(source: string): number {
  let count = 0;
  let isInComment = false;
  for (const line of source.split('\n').map((one) => one.trim())) {
    if (isInComment || line.startsWith('/*')) isInComment = !line.includes('*/');
    else if (line !== '' && !line.startsWith('//')) count++;
  }
  return count;
}

if (process.argv[1] === __filename) console.log(describeCoreSize(ROOT));
