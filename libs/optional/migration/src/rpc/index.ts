/** The RPCs that the target of a live migration serves. */
export { IMPORT_SERVICE } from './import-service.js';
