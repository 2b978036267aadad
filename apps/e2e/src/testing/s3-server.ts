/**
 * Runs SeaweedFS as an S3 server on loopback, with static credentials. Clients reach it through a TCP proxy,
 * which a test can use to cause outages.
 */
import * as fs from 'node:fs';
import { type Server, type Socket, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from './ports.js';
import { TestProcess, run, until } from './process.js';

const BUCKET = 'backups';
const ACCESS_KEY = 'test';
const SECRET_KEY = 'test-secret';
const SERVICES = ['master', 'volume', 'filer', 's3'];
const START_MS = 90_000;

export class S3Server {
  /** The variables that a client needs. They also keep it from using any other source of credentials. */
  readonly env: Record<string, string>;
  readonly #directory = fs.mkdtempSync(join(tmpdir(), 'conclave-s3-'));
  readonly #ports: readonly number[];
  readonly #process: TestProcess;
  readonly #proxy: Server = createServer((socket) => this.#forward(socket));
  readonly #sockets = new Set<Socket>();
  #isAvailable = true;
  #responseBytesMax = Infinity;

  private constructor(proxyPort: number, ports: readonly number[]) {
    this.#ports = ports;
    this.env = {
      AWS_ACCESS_KEY_ID: ACCESS_KEY,
      AWS_SECRET_ACCESS_KEY: SECRET_KEY,
      AWS_SESSION_TOKEN: '',
      AWS_PROFILE: '',
      AWS_REGION: 'us-east-1',
      AWS_ENDPOINT_URL: `http://127.0.0.1:${proxyPort}`,
      AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${proxyPort}`,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: '/dev/null',
      AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    };
    const args = [
      'server',
      `-dir=${this.#directory}`,
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      '-master.telemetry=false',
      '-master.peers=none',
      '-master.volumeSizeLimitMB=64',
      '-volume.max=200',
      '-volume.minFreeSpace=0',
      '-s3',
      '-s3.port.iceberg=0',
      '-s3.iam=false',
      ...SERVICES.flatMap((service, i) => [
        `-${service}.port=${ports[2 * i]}`,
        `-${service}.port.grpc=${ports[2 * i + 1]}`,
      ]),
    ];
    this.#process = new TestProcess('weed', args, this.env);
    this.#proxy.listen(proxyPort, '127.0.0.1');
  }

  /** Resolves when the bucket exists and accepts objects. */
  static async start(): Promise<S3Server> {
    const [proxyPort, ...ports] = await freePorts(1 + 2 * SERVICES.length);
    const server = new S3Server(proxyPort as number, ports);
    try {
      const isReady = async (): Promise<boolean> => {
        const { exit, output } = server.#process;
        if (exit !== null) throw new Error(`weed exited: ${output.slice(-3_000)}`);
        return /^(200|409)$/.test(await server.#put('')) && (await server.#put('/ready')) === '200';
      };
      await until('SeaweedFS accepts objects', isReady, START_MS);
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  url(prefix: string): string {
    return `s3://${BUCKET}/${prefix}`;
  }

  /** During an outage, every connection is reset. */
  setAvailable(isAvailable: boolean): void {
    this.#isAvailable = isAvailable;
    if (!isAvailable) for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  /** Closes each connection after it has carried this many bytes to the client. */
  limitResponses(bytesMax: number): void {
    this.#responseBytesMax = bytesMax;
  }

  async stop(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    this.#proxy.close();
    await this.#process.stop('SIGKILL');
    fs.rmSync(this.#directory, { recursive: true, force: true });
    // SeaweedFS names these after its ports, and ignores TMPDIR.
    for (const name of fs.readdirSync('/tmp')) {
      const port = /^seaweedfs-.*-(\d+)\.sock$/.exec(name)?.[1];
      if (this.#ports.includes(Number(port))) fs.rmSync(join('/tmp', name), { force: true });
    }
  }

  /** Returns the HTTP status. */
  async #put(path: string): Promise<string> {
    const { stdout } = await run('curl', [
      '-s',
      '--noproxy',
      '*',
      '-o',
      '/dev/null',
      '-w',
      '%{http_code}',
      '-X',
      'PUT',
      '--aws-sigv4',
      'aws:amz:us-east-1:s3',
      '--user',
      `${ACCESS_KEY}:${SECRET_KEY}`,
      '-H',
      'x-amz-content-sha256: UNSIGNED-PAYLOAD',
      ...(path === '' ? [] : ['-d', 'ready']),
      `http://127.0.0.1:${this.#s3Port}/${BUCKET}${path}`,
    ]);
    return stdout;
  }

  get #s3Port(): number {
    return this.#ports[2 * SERVICES.indexOf('s3')] as number;
  }

  #forward(client: Socket): void {
    if (!this.#isAvailable) return void client.resetAndDestroy();
    const server = connect(this.#s3Port, '127.0.0.1');
    this.#sockets.add(client);
    client.on('close', () => {
      this.#sockets.delete(client);
      server.destroy();
    });
    for (const socket of [client, server]) {
      socket.setNoDelay(true).on('error', () => client.destroy());
    }
    client.pipe(server).pipe(client);
    server.on('data', () => server.bytesRead > this.#responseBytesMax && client.destroy());
  }
}
