/** Checks that the manual, the deployment files and the programs' messages do not refer to docs/internals. */
import { listFiles, readText } from '../workspace/files.js';

const USER_FOLDERS = ['docs/getting-started', 'docs/guides', 'docs/reference', 'deploy'];
const SOURCE_FILE = /\.tsx?$/;
const TEST_CODE = /\.spec\.tsx?$|\/(e2e|test-support|testing)\//;
const COMMENT_LINE = /^\s*(\*|\/\/|\/\*)/;
const REFERENCE = /\binternals\/|\bADR \d/;

export function checkInternalsLinks(root: string): string[] {
  const sources = ['apps', 'libs']
    .flatMap((folder) => listFiles(root, folder))
    .filter((file) => SOURCE_FILE.test(file) && !TEST_CODE.test(file));
  return [...USER_FOLDERS.flatMap((folder) => listFiles(root, folder)), ...sources].flatMap(
    (file) =>
      readText(root, file)
        .split('\n')
        .flatMap((line, i) =>
          REFERENCE.test(line) && !(SOURCE_FILE.test(file) && COMMENT_LINE.test(line))
            ? [`${file}:${i + 1}: refers to docs/internals; use a guide or a reference page`]
            : [],
        ),
  );
}
