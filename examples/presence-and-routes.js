// Presence and routing, modeled on Cloud Foundry: each cell (a host) registers the app that it runs, and a
// router balances requests across the live cells.
//
//     node presence-and-routes.js router               # listens on port 8098
//     node presence-and-routes.js cell cell-1 hello    # each in its own terminal
//     node presence-and-routes.js cell cell-2 hello
//     curl http://127.0.0.1:8098/hello                 # repeat this, then kill a cell
import http from 'node:http';
import { Client, json, prefix } from '@conclave/client';

const [role, cell = 'cell-1', app = 'hello'] = process.argv.slice(2);
const routerPort = Number(process.env.PORT ?? 8098);
const client = new Client(process.env.ENDPOINTS);

if (role === 'cell') runCell();
else await runRouter();

/** Both keys exist while the cell is running, and are restored after an outage. */
function runCell() {
  const server = http.createServer((_, response) => response.end(`${app} on ${cell}\n`));
  server.listen(0, '127.0.0.1', async () => {
    const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
    await client.register(`cells/${cell}`, { apps: [app] }, { ttl: 5, codec: json() });
    await client.register(`routes/${app}/${cell}`, `127.0.0.1:${port}`, { ttl: 5 });
    console.log(`${cell} is running ${app}`);
  });
}

async function runRouter() {
  /** @type {Map<string, string[]>} */
  let routes = new Map();
  let requests = 0;

  const server = http.createServer((request, response) => {
    const { url = '/', method, headers } = request;
    const hosts = routes.get(url.split('/')[1] ?? '') ?? [];
    const host = hosts[requests++ % hosts.length];
    if (host === undefined) {
      response.writeHead(404).end('no route for this app\n');
      return;
    }
    const upstream = http.request(`http://${host}${url}`, { method, headers }, (reply) => {
      response.writeHead(reply.statusCode ?? 502, reply.headers);
      reply.pipe(response);
    });
    upstream.on('error', () => response.writeHead(502).end(`${host} is unreachable\n`));
    request.pipe(upstream);
  });
  server.listen(routerPort, '127.0.0.1', () => console.log('router is ready'));

  for await (const entries of client.follow(prefix('routes/'))) {
    routes = new Map();
    for (const entry of entries.values()) {
      const name = entry.key.split('/')[1] ?? '';
      routes.set(name, [...(routes.get(name) ?? []), entry.text()]);
    }
    for (const [name, hosts] of routes) console.log(`instances of ${name}: ${hosts.length}`);
  }
}
