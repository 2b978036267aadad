#!/usr/bin/env node
// What people start: dist/NAME.js. It runs NAME.program.js beside it, from the code that V8
// compiled when the program ran before (NAME.cache): compiling anew is most of what a start costs.
//
// The cache counts only with the checksums of the program and of itself, for V8 compares no more than
// lengths; and only from whoever could change the program or is us. Without one, or with another
// V8, the program is compiled and the cache written again, where we may write.
process.env.UV_THREADPOOL_SIZE ??= '16';
const fs = require('node:fs');
const path = require('node:path');
const vm = require('node:vm');
const { crc32 } = require('node:zlib');

const name = path.basename(__filename, '.js');
const programFile = path.join(__dirname, `${name}.program.js`);
// The folder that systemd gives a service, which may not write beside the program.
const folder = process.env.CACHE_DIRECTORY?.split(':')[0] || __dirname;
const cacheFile = path.join(folder, `${name}.cache`);

const HEAD = '(function (exports, require, module, __filename, __dirname) { ';
const TAIL = '\n})';
const SUMS_BYTES = 8;
/** By then a service has compiled what a start needs. A command has at its end. */
const SERVICE_MS = 5_000;

// Node.js 18, 21 and the first releases of 20 and 22 lack this function, which the programs also use.
if (crc32 === undefined) {
  console.error(`Conclave requires Node.js 20.19+, 22.12+ or 23+, but this is ${process.version}.`);
  process.exit(1);
}

if (process.sourceMapsEnabled) require(programFile);
else launch();

function launch() {
  const source = wrapped();
  const sum = crc32(source);
  const cachedData = readCache(sum);
  const script = new vm.Script(source.latin1Slice(), {
    filename: programFile,
    columnOffset: -HEAD.length,
    cachedData,
  });
  if (cachedData === undefined || script.cachedDataRejected) {
    const write = () => writeCache(script, sum);
    if (name === 'conclavectl') process.once('exit', write);
    else setTimeout(write, SERVICE_MS).unref();
  }
  script.runInThisContext()(exports, require, module, programFile, __dirname);
}

/** The program as a function, in the one copy that is read; the bundler leaves only ASCII in it. */
function wrapped() {
  const fd = fs.openSync(programFile, 'r');
  const { size } = fs.fstatSync(fd);
  const bytes = Buffer.allocUnsafeSlow(HEAD.length + size + TAIL.length);
  bytes.write(HEAD, 0, 'latin1');
  let at = HEAD.length;
  for (let read = -1; read !== 0 && at < HEAD.length + size; at += read) {
    read = fs.readSync(fd, bytes, at, HEAD.length + size - at, null);
  }
  fs.closeSync(fd);
  bytes.write(TAIL, at, 'latin1');
  return bytes.subarray(0, at + TAIL.length);
}

/** Undefined: there is none that fits. */
function readCache(sum) {
  try {
    const owners = [0, process.getuid?.() ?? 0, fs.statSync(programFile).uid];
    if (!owners.includes(fs.statSync(cacheFile).uid)) return undefined;
    const bytes = fs.readFileSync(cacheFile);
    const code = bytes.subarray(SUMS_BYTES);
    return sumsOf(sum, code).equals(bytes.subarray(0, SUMS_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

function sumsOf(sum, code) {
  const sums = Buffer.alloc(SUMS_BYTES);
  sums.writeUInt32LE(sum, 0);
  sums.writeUInt32LE(crc32(code), 4);
  return sums;
}

/** Whole at once: others may start meanwhile. */
function writeCache(script, sum) {
  const part = `${cacheFile}.${process.pid}.part`;
  try {
    fs.accessSync(folder, fs.constants.W_OK);
    const code = script.createCachedData();
    fs.writeFileSync(part, Buffer.concat([sumsOf(sum, code), code]));
    fs.renameSync(part, cacheFile);
  } catch {
    fs.rmSync(part, { force: true });
  }
}
