/**
 * Serves built web pages from a folder: the console, or the discovery service's page. The content
 * security policy allows only scripts, styles, images and connections from the same origin.
 */
import { readFileSync, readdirSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname, join } from 'node:path';

import { onlyMethods, sendError } from '@conclave/client-endpoints';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};
/** In order of preference. */
const ENCODINGS: readonly (readonly [name: string, ending: string])[] = [
  ['br', '.br'],
  ['gzip', '.gz'],
];
const HASHED = /-[A-Z0-9]{8}\.(js|css)$/;
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ');
const MISSING = 'The web pages are not included in this build; run `npm run build` to build them.';

/** The folder next to the bundle. */
export const CONSOLE_FOLDER = join(__dirname, 'console');

export class PageFiles {
  readonly #files: ReadonlyMap<string, Buffer>;

  /** Reads the files at start-up: an operator needs the console most when the disk is stalled. */
  constructor(folder: string) {
    this.#files = readFolder(folder);
  }

  /**
   * Serves a file such as `console.html`. Returns false, without responding, if it does not exist.
   */
  send(request: IncomingMessage, response: ServerResponse, name: string): boolean {
    const type = TYPES[extname(name)];
    const plain = this.#files.get(name);
    if (this.#files.size === 0) {
      sendError(response, 404, MISSING);
      return true;
    }
    if (type === undefined || plain === undefined) return false;
    if (!onlyMethods(request, response, ['GET', 'HEAD'])) return true;
    const accepted = String(request.headers['accept-encoding'] ?? '');
    const encoding = ENCODINGS.find(([name]) => new RegExp(`\\b${name}\\b`).test(accepted));
    const body = (encoding && this.#files.get(name + encoding[1])) ?? plain;
    if (encoding !== undefined && body !== plain) {
      response.setHeader('Content-Encoding', encoding[0]);
    }
    response.setHeader('Vary', 'Accept-Encoding');
    response.setHeader('Content-Type', type);
    response.setHeader('Content-Length', body.length);
    // Scripts and styles have a content hash in their name. The page that refers to them does not.
    const cache = HASHED.test(name) ? 'public, max-age=31536000, immutable' : 'no-cache';
    response.setHeader('Cache-Control', cache);
    response.setHeader('Content-Security-Policy', POLICY);
    response.setHeader('X-Content-Type-Options', 'nosniff');
    response.setHeader('Referrer-Policy', 'no-referrer');
    response.setHeader('Cross-Origin-Opener-Policy', 'same-origin');
    response.end(body);
    return true;
  }
}

/** Returns an empty map if the folder cannot be read. */
function readFolder(folder: string): ReadonlyMap<string, Buffer> {
  try {
    return new Map(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]));
  } catch {
    return new Map();
  }
}
