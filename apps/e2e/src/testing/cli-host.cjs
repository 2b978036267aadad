// Runs the conclavectl executable once for each message from `cli-pool.ts`. Each run evaluates the bundle
// again, so it shares no state with earlier runs, and it ends when the event loop is empty, as a process does.
//
// If a run leaves anything behind that only an exit releases, this process exits with the run's exit code.
const fs = require('node:fs');

const EVENTS = ['exit', 'SIGINT', 'SIGTERM', 'SIGHUP'];

let isStdinUsed = false;
const stdin = Object.getOwnPropertyDescriptor(process, 'stdin');
Object.defineProperty(process, 'stdin', {
  get() {
    isStdinUsed = true;
    return stdin.get.call(process);
  },
});

function isReusable() {
  // Modules outside the bundle, such as RocksDB, are evaluated only once. Every run loads this addon.
  const hasModules = Object.keys(require.cache).some(
    (file) => file !== __filename && !file.includes('/@node-rs/crc32'),
  );
  return !hasModules && !isStdinUsed && EVENTS.every((name) => process.listenerCount(name) === 0);
}

function run({ file, args, env, cwd, stdio }) {
  stdio.forEach((path, fd) => {
    fs.closeSync(fd);
    // A new descriptor has the lowest free number.
    if (fs.openSync(path, fd === 0 ? 'r' : 'a') !== fd) throw new Error(`cannot redirect ${fd}`);
  });
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, env);
  process.chdir(cwd);
  process.argv = [process.execPath, file, ...args];
  process.exitCode = 0;
  process.once('beforeExit', (code) => {
    if (!isReusable()) return;
    process.once('message', run);
    process.send(code);
  });
  require(file);
  delete require.cache[require.resolve(file)];
}

process.once('message', run);
