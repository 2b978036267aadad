/** Drives one page of headless Chromium through the DevTools protocol, and collects its errors. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { until } from '../process.js';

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
const START_MS = 60_000;

const KEY_CODES: Readonly<Record<string, number>> = {
  Tab: 9,
  Enter: 13,
  Escape: 27,
  PageUp: 33,
  PageDown: 34,
  End: 35,
  Home: 36,
  ArrowLeft: 37,
  ArrowUp: 38,
  ArrowRight: 39,
  ArrowDown: 40,
  Delete: 46,
};

interface DevToolsMessage {
  readonly id?: number;
  readonly method?: string;
  readonly params?: Record<string, unknown>;
  readonly result?: Record<string, unknown>;
  readonly error?: { readonly message: string };
}

interface Evaluated {
  readonly result: { readonly value: unknown };
  readonly exceptionDetails?: { readonly text: string };
}

export class Browser {
  /** Uncaught exceptions, console errors and Content Security Policy violations. */
  readonly errors: string[] = [];
  readonly #profile = mkdtempSync(join(tmpdir(), 'conclave-browser-'));
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, (response: DevToolsMessage) => void>();
  #session = '';
  #next = 1;
  #rest = '';

  private constructor() {
    this.#process = spawn('chromium', [...FLAGS, `--user-data-dir=${this.#profile}`], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    });
    const from = this.#process.stdio[4] as Readable;
    from.setEncoding('utf8');
    from.on('data', (text: string) => this.#receive(text));
    (this.#process.stdio[3] as Writable).on('error', () => undefined);
  }

  /** If `url` is null, the page stays blank so that the caller can configure it first. */
  static async open(url: string | null): Promise<Browser> {
    const browser = new Browser();
    const { targetId } = await browser.#send('Target.createTarget', { url: 'about:blank' });
    const attached = await browser.#send('Target.attachToTarget', { targetId, flatten: true });
    browser.#session = attached['sessionId'] as string;
    for (const domain of ['Page', 'Runtime', 'Log']) await browser.#send(`${domain}.enable`);
    if (url !== null) await browser.goTo(url);
    return browser;
  }

  async goTo(url: string): Promise<void> {
    await this.#send('Page.navigate', { url });
    const loaded = `location.href !== 'about:blank' && document.readyState === 'complete'`;
    await until(`${url} is loaded`, () => this.evaluate<boolean>(loaded), START_MS);
  }

  /** Evaluates an expression in the page. */
  async evaluate<T>(expression: string): Promise<T> {
    const params = { expression, returnByValue: true, awaitPromise: true };
    const done = (await this.#send('Runtime.evaluate', params)) as unknown as Evaluated;
    if (done.exceptionDetails !== undefined) throw new Error(done.exceptionDetails.text);
    return done.result.value as T;
  }

  /** Sets the viewport width in pixels and the preferred color scheme. */
  async setView({
    width,
    isDark,
  }: {
    readonly width: number;
    readonly isDark: boolean;
  }): Promise<void> {
    const size = { width, height: width < 600 ? 844 : 900, deviceScaleFactor: 1 };
    await this.#send('Emulation.setDeviceMetricsOverride', { ...size, mobile: width < 600 });
    const value = isDark ? 'dark' : 'light';
    const features = [{ name: 'prefers-color-scheme', value }];
    await this.#send('Emulation.setEmulatedMedia', { features });
  }

  /** Takes a PNG screenshot. */
  async screenshot(): Promise<Buffer> {
    const { data } = await this.#send('Page.captureScreenshot', { format: 'png' });
    return Buffer.from(data as string, 'base64');
  }

  /** Types into the focused element. */
  async type(text: string): Promise<void> {
    await this.#send('Input.insertText', { text });
  }

  /**
   * Presses keys by name, such as `Enter`, `ArrowDown` or `g`. The events have the same timestamp, so
   * a delay between them cannot exceed the time limit of a shortcut.
   */
  async press(...keys: readonly string[]): Promise<void> {
    const timestamp = Date.now() / 1_000;
    for (const key of keys) await this.#press(key, timestamp);
  }

  async #press(key: string, timestamp: number): Promise<void> {
    const code = KEY_CODES[key] ?? key.toUpperCase().charCodeAt(0);
    const text = key === 'Enter' ? '\r' : key.length === 1 ? key : undefined;
    const event = { key, windowsVirtualKeyCode: code, ...(text === undefined ? {} : { text }) };
    await this.#send('Input.dispatchKeyEvent', { type: 'keyDown', timestamp, ...event });
    await this.#send('Input.dispatchKeyEvent', { type: 'keyUp', timestamp, ...event });
  }

  /** Sends a DevTools protocol command to the page. */
  command(method: string, params: object = {}): Promise<Record<string, unknown>> {
    return this.#send(method, params);
  }

  async close(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once('exit', resolve));
    if (this.#process.exitCode === null && this.#process.signalCode === null) {
      this.#session = '';
      this.#send('Browser.close').catch(() => this.#process.kill('SIGKILL'));
      await ended;
    }
    for (const respond of this.#waiting.values()) respond({});
    for (const end of this.#process.stdio) end?.destroy();
  }

  #send(method: string, params: object = {}): Promise<Record<string, unknown>> {
    const id = this.#next++;
    const session = this.#session === '' ? {} : { sessionId: this.#session };
    const text = JSON.stringify({ id, method, params, ...session });
    return new Promise((resolve, reject) => {
      const timer = setTimeout(
        () => reject(new Error(`the browser did not respond to ${method}`)),
        START_MS,
      );
      this.#waiting.set(id, ({ result, error }) => {
        clearTimeout(timer);
        if (error === undefined) resolve(result ?? {});
        else reject(new Error(`${method}: ${error.message}`));
      });
      (this.#process.stdio[3] as Writable).write(`${text}\0`);
    });
  }

  #receive(text: string): void {
    const parts = (this.#rest + text).split('\0');
    this.#rest = parts.pop() ?? '';
    for (const part of parts) {
      const response = JSON.parse(part) as DevToolsMessage;
      if (response.id === undefined) this.#onEvent(response);
      else {
        this.#waiting.get(response.id)?.(response);
        this.#waiting.delete(response.id);
      }
    }
  }

  #onEvent({ method, params = {} }: DevToolsMessage): void {
    const level = (params['entry'] as { level?: string } | undefined)?.level ?? params['type'];
    const isError =
      method === 'Runtime.exceptionThrown' ||
      ((method === 'Log.entryAdded' || method === 'Runtime.consoleAPICalled') && level === 'error');
    if (isError) this.errors.push(JSON.stringify(params));
  }
}
