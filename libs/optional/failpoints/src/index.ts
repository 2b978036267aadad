/** etcd's failpoints, for test builds. See README.md. */
export { openFailpoints } from './open-failpoints.js';
