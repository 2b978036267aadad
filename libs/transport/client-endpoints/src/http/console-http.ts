/**
 * Serves the console under `/console/`. The page calls the client WebSocket with its user's
 * permissions.
 */
import { redirect } from './http-response.js';
import type { HttpExtension } from './http-router.js';
import type { PageFiles } from './page-files.js';

const PATH = '/console/';

export function consoleHttp(files: PageFiles): HttpExtension {
  return (request, response, path) => {
    if (path === '/console') {
      redirect(request, response, 'console/');
      return true;
    }
    if (!path.startsWith(PATH)) return false;
    return files.send(request, response, path.slice(PATH.length) || 'console.html');
  };
}
