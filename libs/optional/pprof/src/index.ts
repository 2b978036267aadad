/** Profiles in Go's pprof format. See README.md. */
export { pprofPage } from './pprof-page.js';
