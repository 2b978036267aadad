/** Serves the files of the web console. See README.md. */
export { CONSOLE_FOLDER, PageFiles } from './page-files.js';
export { consoleEndpoint } from './endpoint.js';
