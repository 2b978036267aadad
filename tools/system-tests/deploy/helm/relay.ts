/**
 * Connects this machine to the chart's client Service. `kubectl port-forward` to a Service stays with one
 * pod, so it leads to a relay pod instead, whose connections are routed like those of any other client.
 */
import { until } from '../engine.js';
import type { Namespace } from './namespace.js';

const POD = 'relay';

/**
 * Closes client connections without a reset, which would end the port-forward. Without the timeout, a
 * connection that was routed to a deleted pod would block the client for two minutes.
 */
const RELAY_PROGRAM = `
const net = require('node:net');
process.on('SIGTERM', () => process.exit(0));
net.createServer({ noDelay: true }, (client) => {
  const server = net.connect({ host: process.argv[1], port: 2379, noDelay: true });
  setTimeout(() => setImmediate(() => server.connecting && server.destroy()), 2000);
  client.pipe(server).pipe(client);
  client.on('error', () => {}).on('close', () => server.destroy());
  server.on('error', () => {}).on('close', () => client.unpipe(server).resume().end());
}).listen(2379, '127.0.0.1');`;

const SERIALS_PROGRAM = `
for (const address of process.argv.slice(1)) {
  const [host, port] = address.split(/:(?=\\d+$)/);
  const socket = require('node:tls').connect({ host, port, rejectUnauthorized: false }, () => {
    console.log(socket.getPeerCertificate().serialNumber);
    socket.destroy();
  });
}`;

/** Runs the relay with the image and the security settings of the pod `model`. `port` is on 127.0.0.1. */
export async function startRelay(namespace: Namespace, service: string, model: string) {
  const spec = JSON.parse(await namespace.kubectl('get', 'pod', model, '-o', 'jsonpath={.spec}'));
  const { image, imagePullPolicy, securityContext } = spec.containers[0];
  const command = ['node', '-e', RELAY_PROGRAM, service];
  await namespace.createObject('Pod', POD, {
    spec: {
      securityContext: spec.securityContext,
      imagePullSecrets: spec.imagePullSecrets,
      containers: [{ name: POD, image, imagePullPolicy, securityContext, command }],
    },
  });
  await namespace.kubectl('wait', '--for=condition=Ready', `pod/${POD}`, '--timeout=5m');
  const isListening = `require('node:net').connect(2379, '127.0.0.1', () => process.exit(0))`;
  await until('the relay listens', 60, () =>
    namespace.kubectl('exec', POD, '--', 'node', '-e', isListening),
  );
  const forwarder = namespace.spawnKubectl('port-forward', '--address=127.0.0.1', POD, ':2379');
  process.once('exit', () => forwarder.kill());
  let port = 0;
  forwarder.stdout?.on('data', (chunk) => {
    port ||= Number(/127\.0\.0\.1:(\d+)/.exec(String(chunk))?.[1] ?? 0);
  });
  await until('kubectl port-forward listens', 60, () => port !== 0);
  return { port, close: () => forwarder.kill() };
}

/** Returns the serial numbers of the certificates that the addresses (IP:PORT) present. */
export async function certificateSerials(namespace: Namespace, addresses: readonly string[]) {
  const command = ['node', '-e', SERIALS_PROGRAM, ...addresses];
  return (await namespace.kubectl('exec', POD, '--', ...command)).split('\n');
}
