// Nx cannot load TypeScript on Node.js 20.
require('../run.cjs');
module.exports = { ...require('./plugin.ts'), ...require('./executors.ts') };
