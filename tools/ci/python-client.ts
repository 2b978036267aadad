/** The linters and the unit tests of the Python client, and the environment that they run in. */
import * as path from 'node:path';
import { CLIENT_TOOLS, CLIENT_WHEELS } from '../../apps/e2e/src/testing/client-tools.js';
import { install } from './prerequisites.js';

/** What pip needs to install the package. */
const WHEELS = ['flit_core==4.2.0', 'httpx2'];
const IN_PACKAGE = 'cd libs/client/python &&';
const SOURCES = [
  '.',
  '../../../examples/http/service.py',
  '../../../tools/bench/python/reads.py',
  '../../../apps/e2e/src/testing/conformance/*.py',
].join(' ');
const LINTED = `--config pyproject.toml ${SOURCES}`;

/** They need `CLIENT_TOOLS` on the PATH. */
export const PYTHON_COMMANDS = [
  `${IN_PACKAGE} ruff check --no-cache ${LINTED} && ruff format --no-cache --diff ${LINTED}`,
  `${IN_PACKAGE} mypy --cache-dir=/dev/null ${SOURCES}`,
  `${IN_PACKAGE} pytest --quiet`,
];

export function installClientTools(): boolean {
  const pip = path.join(CLIENT_TOOLS, 'bin/pip');
  const pins = path.join(__dirname, 'client-tools.txt');
  return (
    install('/usr/bin/python3', ['-m', 'venv', CLIENT_TOOLS]) &&
    install(pip, ['install', '--quiet', '--no-deps', '--requirement', pins]) &&
    install(pip, ['download', '--quiet', '--dest', CLIENT_WHEELS, '--constraint', pins, ...WHEELS])
  );
}
