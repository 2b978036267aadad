// One version for all: that of the root's package.json, in every room, in the lock file, and in what the
// programs say of themselves. And one version of each package that the programs are installed with.
import fs from 'node:fs';
import path from 'node:path';
import { workspacePackages } from './packages.mjs';

const SPOKEN = 'libs/platform/process/src/version.ts';
const SPOKEN_LINE = /(?<=CONCLAVE_VERSION = ')[^']*(?=')/;

export function versionFaults(root) {
  const { version, dependencies = {} } = readJson(root, 'package.json');
  const faults = [];
  const check = (place, found) => {
    if (found !== version) faults.push(`${place}: ${found}, but package.json has ${version}`);
  };
  for (const file of manifestsOf(root)) {
    const room = readJson(root, file);
    check(file, room.version);
    for (const [name, wanted] of Object.entries(dependencies)) {
      const found = room.dependencies?.[name] ?? wanted;
      if (found !== wanted)
        faults.push(`${file}: ${name} ${found}, but package.json has ${wanted}`);
    }
  }
  check(SPOKEN, SPOKEN_LINE.exec(fs.readFileSync(path.join(root, SPOKEN), 'utf8'))?.[0]);
  const { packages } = readJson(root, 'package-lock.json');
  for (const name of ourEntries(packages))
    check(`package-lock.json, "${name}"`, packages[name].version);
  return faults;
}

/** Writes the root's version wherever else it stands. */
export function spreadVersion(root) {
  const { version } = readJson(root, 'package.json');
  for (const file of manifestsOf(root)) {
    writeJson(root, file, { ...readJson(root, file), version });
  }
  const spoken = path.join(root, SPOKEN);
  fs.writeFileSync(spoken, fs.readFileSync(spoken, 'utf8').replace(SPOKEN_LINE, version));
  const lock = readJson(root, 'package-lock.json');
  lock.version = version;
  for (const name of ourEntries(lock.packages)) lock.packages[name].version = version;
  writeJson(root, 'package-lock.json', lock);
}

function manifestsOf(root) {
  return workspacePackages(root).map((directory) => `${directory}/package.json`);
}

/** The root itself is the empty name. */
function ourEntries(packages) {
  return Object.keys(packages).filter((name) => name === '' || /^(libs|apps)\/[^/]+$/.test(name));
}

function readJson(root, file) {
  return JSON.parse(fs.readFileSync(path.join(root, file), 'utf8'));
}

function writeJson(root, file, value) {
  fs.writeFileSync(path.join(root, file), `${JSON.stringify(value, null, 2)}\n`);
}
