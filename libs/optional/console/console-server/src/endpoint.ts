import { type EndpointFactory, redirect } from '@conclave/client-endpoints';
import { CONSOLE_FOLDER, PageFiles } from './page-files.js';

const PATH = '/console/';

/** Serves the console (`--console`). The page calls the client WebSocket with its user's permissions. */
export const consoleEndpoint: EndpointFactory = () => {
  const files = new PageFiles(CONSOLE_FOLDER);
  return {
    hint: `The web console is at ${PATH}`,
    handle: (request, response, path) => {
      if (path === '/console') {
        redirect(request, response, 'console/');
        return true;
      }
      if (!path.startsWith(PATH)) return false;
      return files.send(request, response, path.slice(PATH.length) || 'console.html');
    },
  };
};
