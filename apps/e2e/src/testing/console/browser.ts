/**
 * Drives one page of headless Chromium, and collects its errors. Each page has its own browser context,
 * so it shares no storage, cache or connection with other pages.
 */
import { until } from '../process.js';
import { Chromium, type DevToolsMessage, type Fields } from './chromium.js';

const START_MS = 60_000;

const KEY_CODES: Readonly<Record<string, number>> = {
  Backspace: 8,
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

interface Evaluated {
  readonly result: { readonly value: unknown };
  readonly exceptionDetails?: { readonly text: string };
}

export class Browser {
  /** Uncaught exceptions, console errors and Content Security Policy violations. */
  readonly errors: string[] = [];
  readonly #chromium = Chromium.shared();
  #context: Fields | null = null;
  #session = '';

  private constructor() {}

  /** If `url` is null, the page stays blank so that the caller can configure it first. */
  static async open(url: string | null): Promise<Browser> {
    const browser = new Browser();
    const chromium = browser.#chromium;
    browser.#context = await chromium.send('Target.createBrowserContext', {});
    const blank = { url: 'about:blank', ...browser.#context };
    const { targetId } = await chromium.send('Target.createTarget', blank);
    const attached = await chromium.send('Target.attachToTarget', { targetId, flatten: true });
    browser.#session = attached['sessionId'] as string;
    chromium.listeners.set(browser.#session, (event) => browser.#onEvent(event));
    for (const domain of ['Page', 'Runtime', 'Log']) await browser.command(`${domain}.enable`);
    if (url !== null) await browser.goTo(url);
    return browser;
  }

  async goTo(url: string): Promise<void> {
    await this.command('Page.navigate', { url });
    const loaded = `location.href !== 'about:blank' && document.readyState === 'complete'`;
    await until(`${url} is loaded`, () => this.evaluate<boolean>(loaded), START_MS);
  }

  /** Evaluates an expression in the page. */
  async evaluate<T>(expression: string): Promise<T> {
    const params = { expression, returnByValue: true, awaitPromise: true };
    const done = (await this.command('Runtime.evaluate', params)) as unknown as Evaluated;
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
    await this.command('Emulation.setDeviceMetricsOverride', { ...size, mobile: width < 600 });
    const value = isDark ? 'dark' : 'light';
    const features = [{ name: 'prefers-color-scheme', value }];
    await this.command('Emulation.setEmulatedMedia', { features });
  }

  /** Takes a PNG screenshot. */
  async screenshot(): Promise<Buffer> {
    const { data } = await this.command('Page.captureScreenshot', { format: 'png' });
    return Buffer.from(data as string, 'base64');
  }

  /** Types into the focused element. */
  async type(text: string): Promise<void> {
    await this.command('Input.insertText', { text });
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
    await this.command('Input.dispatchKeyEvent', { type: 'keyDown', timestamp, ...event });
    await this.command('Input.dispatchKeyEvent', { type: 'keyUp', timestamp, ...event });
  }

  /** Sends a DevTools protocol command to the page. */
  command(method: string, params: object = {}): Promise<Fields> {
    return this.#chromium.send(method, params, this.#session);
  }

  async close(): Promise<void> {
    const context = this.#context;
    if (context === null) return;
    this.#context = null;
    this.#chromium.listeners.delete(this.#session);
    await this.#chromium.send('Target.disposeBrowserContext', context);
  }

  #onEvent({ method, params = {} }: DevToolsMessage): void {
    const level = (params['entry'] as { level?: string } | undefined)?.level ?? params['type'];
    const isError =
      method === 'Runtime.exceptionThrown' ||
      ((method === 'Log.entryAdded' || method === 'Runtime.consoleAPICalled') && level === 'error');
    if (isError) this.errors.push(JSON.stringify(params));
  }
}
