/** Tests the deployment test's engine wrapper against a fake `docker` command. */
const { execFileSync } = require('node:child_process');
const { mkdtempSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { delimiter, join } = require('node:path');

/**
 * Returns the recorded kills and the error of `crash`, if the engine reports `pid` for the
 * container.
 */
function crash(pid) {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-engine-'));
  try {
    const docker = `#!/bin/sh\nif [ "$1" = inspect ]; then echo ${pid}; else echo c1; fi\n`;
    writeFileSync(join(folder, 'docker'), docker, { mode: 0o755 });
    const script = `import { Project } from ${JSON.stringify(join(__dirname, 'engine.mjs'))};
      const killed = [];
      process.kill = (...kill) => killed.push(kill);
      const error = await new Project('p', '.', {}).crash('node1').catch(({ message }) => message);
      console.log(JSON.stringify({ killed, error }));`;
    const env = { ...process.env, PATH: `${folder}${delimiter}${process.env.PATH}` };
    const args = ['--input-type=module', '-e', script];
    return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8', env }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test('a crash kills the process of the container', () => {
  expect(crash(4321)).toEqual({ killed: [[4321, 'SIGKILL']] });
});

test('fails without killing anything if the container is not running', () => {
  expect(crash(0)).toEqual({
    killed: [],
    error: 'service node1 is not running, so it cannot be killed',
  });
});
