// A room that came with a pull needs no installation, only its link in node_modules: makes what is missing.
// So does `@conclave/client`, what the examples import: bundle.mjs writes it.
import fs from 'node:fs';
import path from 'node:path';
import { packagesIn } from './packages.mjs';

export function linkRooms(root) {
  const links = path.join(root, 'node_modules', '@conclave');
  if (!fs.existsSync(links)) return;
  link(path.join(links, 'client'), path.join('..', '..', 'dist', 'client'));
  for (const directory of packagesIn(root, 'libs')) {
    link(path.join(links, path.basename(directory)), path.join('..', '..', directory));
  }
}

function link(place, target) {
  const existing = fs.lstatSync(place, { throwIfNoEntry: false });
  if (existing?.isSymbolicLink() === false) return;
  if (existing !== undefined && fs.readlinkSync(place) === target) return;
  // The link is stale if the package has moved.
  fs.rmSync(place, { force: true });
  fs.symlinkSync(target, place, 'junction');
}
