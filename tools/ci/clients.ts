/** The linters and the unit tests of the Python, Go and shell clients. */
import * as path from 'node:path';
import { CLIENT_TOOLS } from '../../apps/e2e/src/testing/client-tools.js';
import type { Pipeline } from './pipeline.js';
import { PYTHON_COMMANDS } from './python-client.js';

/** The package has no go.mod, so the commands take its files. */
const GO_FILES = 'libs/client/go/conclave/*.go';

const COMMANDS = [
  ...PYTHON_COMMANDS,
  `! gofmt -d ${GO_FILES} 2>&1 | grep . && go vet ${GO_FILES}`,
  `go test -count=1 ${GO_FILES}`,
  'shellcheck examples/http/conclave.sh',
];

export function checkClients(pipeline: Pipeline): void {
  const PATH = path.join(CLIENT_TOOLS, 'bin') + path.delimiter + process.env['PATH'];
  for (const line of COMMANDS) pipeline.command(line, { PATH });
}
