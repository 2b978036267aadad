/** The linters and the unit tests of the Python, Go and shell clients. */
import * as path from 'node:path';
import { CLIENT_TOOLS, CLIENT_WHEELS } from '../../apps/e2e/src/testing/client-tools.js';
import type { Pipeline } from './pipeline.js';
import { install } from './prerequisites.js';

const BUILD_BACKEND = 'flit_core==4.2.0';
const IN_PYTHON = 'cd libs/client/python &&';
/** The package has no go.mod, so the commands take its files. */
const GO_FILES = 'libs/client/go/conclave/*.go';

const COMMANDS = [
  `${IN_PYTHON} ruff check --no-cache && ruff format --no-cache --diff`,
  `${IN_PYTHON} mypy --cache-dir=/dev/null conclave`,
  `${IN_PYTHON} python3 -B -m unittest discover -s tests`,
  `! gofmt -d ${GO_FILES} 2>&1 | grep . && go vet ${GO_FILES}`,
  `go test -count=1 ${GO_FILES}`,
  'shellcheck examples/http/conclave.sh',
];

export function installClientTools(): boolean {
  const pip = path.join(CLIENT_TOOLS, 'bin/pip');
  const requirements = path.join(__dirname, 'client-tools.txt');
  return (
    install('/usr/bin/python3', ['-m', 'venv', CLIENT_TOOLS]) &&
    install(pip, ['install', '--quiet', '--no-deps', '--requirement', requirements]) &&
    install(pip, ['download', '--quiet', '--dest', CLIENT_WHEELS, BUILD_BACKEND])
  );
}

export function checkClients(pipeline: Pipeline): void {
  const PATH = path.join(CLIENT_TOOLS, 'bin') + path.delimiter + process.env['PATH'];
  for (const line of COMMANDS) pipeline.command(line, { PATH });
}
