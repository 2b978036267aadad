// A service that has no code for registration. It could be written in any language.
import http from 'node:http';

const port = Number(process.argv[2]);
let isHealthy = true;

http
  .createServer((request, response) => {
    if (request.url === '/fail') isHealthy = false;
    if (request.url === '/recover') isHealthy = true;
    response.statusCode = isHealthy ? 200 : 503;
    response.end(`${port}\n`);
  })
  .listen(port, '127.0.0.1');

process.on('SIGTERM', () => process.exit(0)).on('SIGINT', () => process.exit(0));
