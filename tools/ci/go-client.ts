/** The linters and the unit tests of the Go and shell clients, and of the programs that use them. */

/** The package has no go.mod, so the commands take its files. */
const PACKAGE_FILES = 'libs/client/go/conclave/*.go';
const TESTING = 'apps/e2e/src/testing';
const PROGRAMS = [
  'examples/http/service.go',
  `${TESTING}/conformance/driver.go`,
  `${TESTING}/http-clients/driver.go`,
  `${TESTING}/lock-workers/worker.go`,
].join(' ');

/** The programs import the package, so each is checked in a temporary module that contains it. */
const VET_PROGRAMS = [
  'module=$(mktemp -d)',
  `trap 'rm -r "$module"' EXIT`,
  `cp --parents ${PACKAGE_FILES} ${PROGRAMS} "$module"`,
  'cd "$module"',
  'go mod init example.com/conclave.git',
  'go vet ./...',
].join(' && ');

/** They need `CLIENT_TOOLS` on the PATH. */
export const GO_AND_SHELL_COMMANDS = [
  `! gofmt -d ${PACKAGE_FILES} ${PROGRAMS} 2>&1 | grep .`,
  VET_PROGRAMS,
  // The race detector needs a C compiler. The tests mostly wait, so all of them run at once.
  `CGO_ENABLED=1 CC=gcc go test -race -vet=off -count=1 -parallel=64 ${PACKAGE_FILES}`,
  `shellcheck -x examples/http/*.sh ${TESTING}/lock-workers/worker.sh`,
];
