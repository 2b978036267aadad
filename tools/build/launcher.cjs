#!/usr/bin/env node
// The executable dist/NAME.js. It runs NAME.program.js with the V8 code cache of an earlier run
// (NAME.cache), because compilation dominates the start-up time.
//
// V8 only compares the source length, so the cache also holds checksums of the program and of itself. It
// is trusted only if it belongs to root, the current user or the program's owner. If there is no usable
// cache, the program is compiled and the cache is rewritten, provided that the folder is writable.

// Like etcd, every program ignores these signals. This comes first, because without a listener SIGUSR1
// opens Node's debugger, which has no authentication. The other signals would end the process.
for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGIO', 'SIGPWR']) {
  if (process.listenerCount(signal) === 0) process.on(signal, () => undefined);
}
process.env.UV_THREADPOOL_SIZE ??= '16';
const fs = require('node:fs');
const path = require('node:path');
const vm = require('node:vm');
const { crc32 } = require('node:zlib');

const name = path.basename(__filename, '.js');
const programFile = path.join(__dirname, `${name}.program.js`);
// A systemd service cannot write next to the program, and has its own cache directory.
const folder = process.env.CACHE_DIRECTORY?.split(':')[0] || __dirname;
const cacheFile = path.join(folder, `${name}.cache`);

const PREFIX = '(function (exports, require, module, __filename, __dirname) { ';
const SUFFIX = '\n})';
const CHECKSUMS_BYTES = 8;
/**
 * A service writes its cache after this delay, once it has started. A command writes it on exit.
 */
const CACHE_DELAY_MS = 5_000;
const DEBUGGER_DELAY_MS = 1_000;

// Node.js 18, 21 and the first releases of 20 and 22 lack this function, which the programs also use.
if (crc32 === undefined) {
  console.error(
    `Conclave requires Node.js 20.19+, 22.12+, 24 or 26, but this is ${process.version}.`,
  );
  process.exit(1);
}

// Node.js handles a SIGUSR1 from before the first line on another thread, so the debugger can open later.
closeDebugger();
setImmediate(closeDebugger).unref();
setTimeout(closeDebugger, DEBUGGER_DELAY_MS).unref();

if (process.sourceMapsEnabled) require(programFile);
else launch();

/** Leaves a debugger open if an option such as `--inspect` requested it. */
function closeDebugger() {
  if (`${process.execArgv} ${process.env.NODE_OPTIONS}`.includes('--inspect')) return;
  // This is `inspector.close()`, whose module would add 2 ms to every command.
  process._debugEnd?.();
}

function launch() {
  const source = wrapped();
  const sum = crc32(source);
  const cachedData = readCache(sum);
  const script = new vm.Script(source.latin1Slice(), {
    filename: programFile,
    columnOffset: -PREFIX.length,
    cachedData,
  });
  if (cachedData === undefined || script.cachedDataRejected) {
    const write = () => writeCache(script, sum);
    if (name === 'conclavectl') process.once('exit', write);
    else writeLater(write);
  }
  script.runInThisContext()(exports, require, module, programFile, __dirname);
}

/**
 * A service changes V8 flags when its heap grows. V8 would reject a cache that is written after that,
 * or by a worker that starts after that.
 */
function writeLater(write) {
  if (!require('node:worker_threads').isMainThread) return;
  const { cachedDataVersionTag } = require('node:v8');
  const tag = cachedDataVersionTag();
  setTimeout(() => cachedDataVersionTag() === tag && write(), CACHE_DELAY_MS).unref();
}

/** Reads the program directly into its function wrapper, to avoid a copy. Bundles are ASCII. */
function wrapped() {
  const fd = fs.openSync(programFile, 'r');
  const { size } = fs.fstatSync(fd);
  const bytes = Buffer.allocUnsafeSlow(PREFIX.length + size + SUFFIX.length);
  bytes.write(PREFIX, 0, 'latin1');
  let at = PREFIX.length;
  for (let read = -1; read !== 0 && at < PREFIX.length + size; at += read) {
    read = fs.readSync(fd, bytes, at, PREFIX.length + size - at, null);
  }
  fs.closeSync(fd);
  bytes.write(SUFFIX, at, 'latin1');
  return bytes.subarray(0, at + SUFFIX.length);
}

/** Returns undefined if there is no valid cache. */
function readCache(sum) {
  try {
    const owners = [0, process.getuid?.() ?? 0, fs.statSync(programFile).uid];
    if (!owners.includes(fs.statSync(cacheFile).uid)) return undefined;
    const bytes = fs.readFileSync(cacheFile);
    const code = bytes.subarray(CHECKSUMS_BYTES);
    return checksums(sum, code).equals(bytes.subarray(0, CHECKSUMS_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

function checksums(sum, code) {
  const sums = Buffer.alloc(CHECKSUMS_BYTES);
  sums.writeUInt32LE(sum, 0);
  sums.writeUInt32LE(crc32(code), 4);
  return sums;
}

/** Replaces the cache atomically, because other processes may be starting. */
function writeCache(script, sum) {
  const part = `${cacheFile}.${process.pid}.part`;
  try {
    fs.accessSync(folder, fs.constants.W_OK);
    const code = script.createCachedData();
    fs.writeFileSync(part, Buffer.concat([checksums(sum, code), code]));
    fs.renameSync(part, cacheFile);
  } catch {
    fs.rmSync(part, { force: true });
  }
}
