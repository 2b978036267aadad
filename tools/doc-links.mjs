// Every relative link in the repository's Markdown must lead to a file, and to a heading where it names one.
import fs from 'node:fs';
import path from 'node:path';
import { workspacePackages } from './packages.mjs';

export function linkFaults(root) {
  return pagesOf(root).flatMap((page) => faultsOf(root, page));
}

function pagesOf(root) {
  const rooms = workspacePackages(root).map((directory) => `${directory}/README.md`);
  const docs = fs.readdirSync(path.join(root, 'docs'), { recursive: true, encoding: 'utf8' });
  const topLevel = fs.readdirSync(root);
  return [...topLevel, ...rooms, ...docs.map((name) => `docs/${name}`)].filter(
    (page) => page.endsWith('.md') && fs.existsSync(path.join(root, page)),
  );
}

function faultsOf(root, page) {
  const text = fs.readFileSync(path.join(root, page), 'utf8').replace(/^```[\s\S]*?^```/gm, '');
  const faults = [];
  for (const [, target] of text.matchAll(/\]\(([^)\s]+)\)/g)) {
    if (/^[a-z]+:/.test(target)) continue;
    const [file, anchor] = target.split('#');
    const absolute = file ? path.resolve(root, path.dirname(page), file) : path.join(root, page);
    if (!fs.existsSync(absolute)) faults.push(`${page}: ${target} leads nowhere`);
    else if (anchor && !anchorsOf(absolute).has(anchor)) {
      faults.push(`${page}: ${target} names no heading`);
    }
  }
  return faults;
}

/** Headings as GitHub names them in links. */
function anchorsOf(file) {
  const headings = fs.readFileSync(file, 'utf8').matchAll(/^#+ (.+)$/gm);
  return new Set(
    [...headings].map(([, title]) =>
      title
        .toLowerCase()
        .replace(/[^\p{L}\p{N} _-]/gu, '')
        .replace(/ /g, '-'),
    ),
  );
}
