// Tests the container image by itself.
import { until } from './engine.mjs';

const PROGRAMS = ['conclave-node', 'conclave-gateway', 'conclave-discovery', 'conclavectl'];
/** Larger than the code cache of any built-in Node.js module. */
const CODE_BYTES_MIN = 200_000;
/** Has no entry in the image's /etc/passwd. */
const USER = '23456:34567';

/** Checks that V8 uses the code caches when run as the image's user, which cannot write them. */
export async function checkCodeCaches(project, image) {
  for (const program of PROGRAMS) {
    const words = ['node', '--profile-deserialization', `/opt/conclave/dist/${program}.js`];
    const output = await project.docker('run', '--rm', '--read-only', image, ...words, '--version');
    const sizes = [...output.matchAll(/Deserializing from (\d+) bytes/g)].map(([, size]) =>
      Number(size),
    );
    if (!(Math.max(...sizes) > CODE_BYTES_MIN))
      throw new Error(`${program} is compiled at each start`);
  }
}

/** Runs the default command with nothing writable except a new volume, and restarts it. */
export async function checkAnyUid(project, image) {
  const limits = ['--user', USER, '--read-only', '--cap-drop=ALL', '--network=none'];
  const container = await project.docker('run', '-d', '--init', ...limits, image);
  const succeeds = (expected, ...args) =>
    until(`conclavectl ${args.join(' ')}`, 60, async () => {
      return (await project.docker('exec', container, 'conclavectl', ...args)) === expected;
    });
  try {
    await succeeds('OK', 'put', 'greeting', 'hello');
    await project.docker('restart', container);
    await succeeds('hello', 'get', 'greeting', '--print-value-only');
  } finally {
    await project.docker('rm', '-f', '-v', container);
  }
  return `user ${USER}`;
}
