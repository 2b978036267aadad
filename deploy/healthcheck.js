// Container health check for images without curl: exits with status 0 if HEALTH_URL responds with success.
// The default URL uses 127.0.0.1 because `localhost` may resolve to ::1. The script runs every few seconds in
// every container, so it avoids `fetch`, which takes longer to load than Node.js takes to start.
const url = process.env.HEALTH_URL ?? 'http://127.0.0.1:2379/health';
const { get } = require(url.startsWith('https:') ? 'node:https' : 'node:http');
get(url, { signal: AbortSignal.timeout(2500) }, ({ statusCode }) => {
  process.exit(statusCode >= 200 && statusCode < 300 ? 0 : 1);
}).on('error', (error) => {
  console.error(`${url}: ${error.cause?.message ?? error.message}`);
  process.exit(1);
});
