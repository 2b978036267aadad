/** Runs command lines in the test's process, against an endpoint that closes every connection. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { dispatch } from '../dispatch.js';
import { Output } from '../shared/terminal/output.js';

export class CapturedOutput extends Output {
  captured = '';

  constructor(isTerminal = false) {
    super(-1, isTerminal);
  }

  protected override write(bytes: Uint8Array): void {
    this.captured += Buffer.from(bytes).toString();
  }
}

export class TestCli {
  /** The number of connections that the endpoint has received. */
  connections = 0;
  readonly #server = createServer((socket) => {
    this.connections++;
    socket.destroy();
  });

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  stop(): void {
    this.#server.close();
  }

  async run(args: readonly string[]): Promise<{ code: number; out: string; err: string }> {
    const [out, err] = [new CapturedOutput(), new CapturedOutput()];
    const environment = { CONCLAVECTL_ENDPOINTS: this.address };
    const code = await dispatch({ args, program: 'conclavectl', environment, out, err });
    return { code, out: out.captured, err: err.captured };
  }
}
