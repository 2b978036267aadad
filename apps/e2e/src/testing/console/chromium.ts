/**
 * The headless Chromium of this test process, and its DevTools connection. All pages share it, because
 * a start costs more than most tests. It exits when the test process closes the connection by exiting.
 */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';

const UNUSED_FEATURES = [
  'InitialWebUI',
  'MediaRouter',
  'OptimizationHints',
  'PreloadTopChromeWebUI',
  'SpareRendererForSitePerProcess',
  'Translate',
  'WebUIOmniboxAimPopup',
  'WebUIOmniboxPopup',
  'WebUIReloadButton',
];
/** These flags also prevent background network requests at start-up. */
const FLAGS = [
  '--headless',
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--remote-debugging-pipe',
  // The browser's own pages and extensions would triple the CPU time of each start.
  '--no-startup-window',
  '--disable-extensions',
  '--disable-default-apps',
  '--disable-component-extensions-with-background-pages',
  `--disable-features=${UNUSED_FEATURES.join()}`,
];
/** The profile outlives the temporary directory of a test file, so it has its own. */
const SCRIPT = `TMPDIR=$(mktemp -d /tmp/conclave-browser-XXXXXX) || exit
export TMPDIR
chromium "$@" --user-data-dir="$TMPDIR"
rm -rf "$TMPDIR"`;
const RESPONSE_MS = 60_000;

export type Fields = Record<string, unknown>;

export interface DevToolsMessage {
  readonly id?: number;
  readonly sessionId?: string;
  readonly method?: string;
  readonly params?: Fields;
  readonly result?: Fields;
  readonly error?: { readonly message: string };
}

export class Chromium {
  static #shared: Chromium | null = null;
  /** The event handlers, by session ID. */
  readonly listeners = new Map<string, (event: DevToolsMessage) => void>();
  readonly #input: Socket;
  readonly #waiting = new Map<number, (response: DevToolsMessage) => void>();
  #next = 1;
  #rest = '';

  private constructor() {
    const child = spawn('sh', ['-c', SCRIPT, 'sh', ...FLAGS], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    });
    this.#input = (child.stdio[3] as Socket).on('error', () => undefined);
    const output = (child.stdio[4] as Socket).setEncoding('utf8');
    output.on('data', (text: string) => this.#receive(text));
    for (const handle of [child, this.#input, output]) handle.unref();
    child.on('exit', () => {
      Chromium.#shared = null;
      for (const respond of this.#waiting.values())
        respond({ error: { message: 'Chromium exited' } });
    });
  }

  static shared(): Chromium {
    return (Chromium.#shared ??= new Chromium());
  }

  /** Without a session ID, the command applies to the browser instead of a page. */
  send(method: string, params: object, sessionId?: string): Promise<Fields> {
    const id = this.#next++;
    return new Promise((resolve, reject) => {
      const respond = ({ result, error }: DevToolsMessage): void => {
        clearTimeout(timer);
        this.#waiting.delete(id);
        if (error === undefined) resolve(result ?? {});
        else reject(new Error(`${method}: ${error.message}`));
      };
      const timer = setTimeout(respond, RESPONSE_MS, { error: { message: 'no response' } });
      this.#waiting.set(id, respond);
      this.#input.write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    });
  }

  #receive(text: string): void {
    const parts = (this.#rest + text).split('\0');
    this.#rest = parts.pop() ?? '';
    for (const part of parts) {
      const message = JSON.parse(part) as DevToolsMessage;
      if (message.id === undefined) this.listeners.get(message.sessionId ?? '')?.(message);
      else this.#waiting.get(message.id)?.(message);
    }
  }
}
