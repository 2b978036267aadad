/** Checks that each relative link in the Markdown files points to an existing file and heading. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { listFiles, readText } from '../workspace/files.js';

export function checkDocLinks(root: string): string[] {
  const nested = ['libs', 'apps', 'tools', 'docs', 'deploy', 'examples'].flatMap((folder) =>
    listFiles(root, folder),
  );
  return [...fs.readdirSync(root), ...nested]
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) => checkPage(root, page));
}

function checkPage(root: string, page: string): string[] {
  const text = readText(root, page).replace(/^```[\s\S]*?^```/gm, '');
  return [...text.matchAll(/\]\(([^)\s]+)\)/g)].flatMap(([, link = '']) => {
    if (/^[a-z]+:/.test(link)) return [];
    const [file, anchor] = link.split('#');
    const target = file ? path.join(path.dirname(page), file) : page;
    if (!fs.existsSync(path.join(root, target))) return [`${page}: ${link}: no such file`];
    const hasHeading = !anchor || anchors(readText(root, target)).includes(anchor);
    return hasHeading ? [] : [`${page}: ${link}: no such heading`];
  });
}

/** Returns the anchors that GitHub generates for the headings. */
function anchors(markdown: string): string[] {
  return [...markdown.matchAll(/^#+ (.+)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replace(/ /g, '-'),
  );
}
