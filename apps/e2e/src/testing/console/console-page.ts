/**
 * Drives the console in a browser, and finds elements by their visible text. `close` fails if the
 * page reported an error.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Browser } from './browser.js';
import { until } from '../process.js';

/**
 * Runs in the page. Finds the visible control whose text, label or title equals the name; a name
 * such as `Copy …` matches a prefix. Looser matching could select a neighbor that renders earlier.
 */
const FIND_BY_NAME = String.raw`(name) => {
  const all = 'button, a, summary, input, select, textarea, [role], [tabindex], th, label';
  const words = (one) => [
    ...[one, ...(one.labels ?? [])].map((part) => part.textContent ?? ''),
    ...['aria-label', 'title', 'placeholder'].map((at) => one.getAttribute(at) ?? ''),
  ].map((text) => text.replace(/\s+/g, ' ').trim());
  const place = document.querySelector('dialog[open]') ?? document;
  const seen = [...place.querySelectorAll(all)].filter((one) => one.checkVisibility());
  const start = name.endsWith(' …') ? name.slice(0, -2) : null;
  const isNamed = (text) => text === name || (start !== null && text.startsWith(start));
  return seen.find((one) => words(one).some(isNamed));
}`;

/** Runs in the page. The editable element of the editor, if there is one. */
const EDITOR = `[...document.querySelectorAll('.code')]
  .map((one) => one.shadowRoot?.querySelector('[contenteditable=true]')).findLast(Boolean)`;

/** After a slow response, a page can wait ten times as long before it polls again. */
const WAIT_MS = 60_000;

export interface Violation {
  readonly id: string;
  readonly impact: string;
  readonly help: string;
  readonly nodes: readonly string[];
}

export class ConsolePage {
  readonly browser: Browser;
  readonly #url: string;
  #pointer = { x: 0, y: 0 };

  private constructor(browser: Browser, url: string) {
    this.browser = browser;
    this.#url = url;
  }

  /**
   * `url` is that of a member or gateway. `at` is a console route, such as `keys?at=app/`. `source` is a
   * script that runs before those of the page.
   */
  static async open(url: string, at = 'overview', source = ''): Promise<ConsolePage> {
    const browser = await Browser.open(null);
    await browser.command('Security.setIgnoreCertificateErrors', { ignore: true });
    if (source !== '') await browser.command('Page.addScriptToEvaluateOnNewDocument', { source });
    const page = new ConsolePage(browser, `${url}/console/`);
    await browser.setView({ width: 1280, isDark: false });
    await browser.goTo(`${page.#url}#/${at}`);
    return page;
  }

  /** Resolves after the `hashchange` event, before which the page still shows the previous route. */
  async goTo(at: string): Promise<void> {
    await this.browser.evaluate(`new Promise((done) => {
      const before = location.href;
      location.hash = ${JSON.stringify(`#/${at}`)};
      if (location.href === before) done();
      else addEventListener('hashchange', () => done(), { once: true });
    })`);
  }

  async logIn(name: string, password: string): Promise<void> {
    await this.fill('Username', name);
    await this.fill('Password', password);
    await this.click('Log in');
    await this.#until(`${name} is logged in`, () =>
      this.browser.evaluate(`!!document.querySelector('nav')`),
    );
  }

  /** Returns the visible text of the page. */
  text(): Promise<string> {
    return this.browser.evaluate(`document.body?.innerText ?? ''`);
  }

  /** Waits until the page contains the text or matches the pattern. */
  async waitForText(what: string | RegExp): Promise<void> {
    const isThere = (text: string): boolean => {
      return typeof what === 'string' ? text.includes(what) : what.test(text);
    };
    await this.#until(`the page shows ${String(what)}`, async () => isThere(await this.text()));
  }

  /** Waits until the editor contains the text. It is in a shadow DOM, which `text` omits. */
  async waitForValue(what: string): Promise<void> {
    await this.#until(`the value has ${what}`, async () => (await this.value()).includes(what));
  }

  /** Returns the text of the editor. */
  value(): Promise<string> {
    return this.browser.evaluate(`[...document.querySelectorAll('.code')]
      .flatMap((one) => [...(one.shadowRoot?.querySelectorAll('.cm-line') ?? [])])
      .map((line) => line.textContent).join('\\n')`);
  }

  async #until(what: string, check: () => Promise<boolean>): Promise<void> {
    await until(what, check, WAIT_MS).catch(async (error: Error) => {
      const pageErrors = this.browser.errors.join('\n');
      throw new Error(`${error.message}, but:\n${await this.text()}\n${pageErrors}`);
    });
  }

  /**
   * Waits until the named control is enabled, and runs `script` on it as `one`. Both happen in one
   * task, so that the page cannot replace or disable the control in between.
   */
  #withControl(name: string, script: string): Promise<void> {
    const attempt = `((one) => {
      if (one === undefined || one.disabled) return false;
      ${script}
      return true;
    })((${FIND_BY_NAME})(${JSON.stringify(name)}))`;
    return this.#until(`there is ${name}`, () => this.browser.evaluate(attempt));
  }

  /** Waits until the named control is enabled, and clicks it. */
  async click(name: string): Promise<void> {
    await this.#withControl(name, 'one.click();');
  }

  isEnabled(name: string): Promise<boolean> {
    return this.browser.evaluate(`(${FIND_BY_NAME})(${JSON.stringify(name)})?.disabled === false`);
  }

  waitForNoDialog(): Promise<void> {
    return this.#until('no dialog is open', () =>
      this.browser.evaluate(`!document.querySelector('dialog[open]')`),
    );
  }

  /** Scrolls to the named control, and moves the mouse to it. */
  async pointAt(name: string): Promise<void> {
    await this.#withControl(
      name,
      `one.scrollIntoView({ block: 'center' });
      const { left, top, width, height } = one.getBoundingClientRect();
      globalThis.pointer = { x: left + width / 2, y: top + height / 2 };`,
    );
    this.#pointer = await this.browser.evaluate('pointer');
  }

  /** Presses and releases the button where the mouse is. `clickCount` is 2 within a double click. */
  async clickMouse(clickCount = 1): Promise<void> {
    for (const type of ['mousePressed', 'mouseReleased']) {
      const event = { type, button: 'left', clickCount, ...this.#pointer };
      await this.browser.command('Input.dispatchMouseEvent', event);
    }
  }

  /** Double-clicks with the mouse. `between` stands for what a fast page does between the clicks. */
  async doubleClick(name: string, between = (): Promise<void> => Promise.resolve()): Promise<void> {
    await this.pointAt(name);
    await this.clickMouse();
    await between();
    await this.clickMouse(2);
  }

  /** Selects a file in the visible file input. */
  async selectFile(path: string): Promise<void> {
    const expression = `(document.querySelector('dialog[open]') ?? document).querySelector('input[type=file]')`;
    await this.#until('there is a file input', () => this.browser.evaluate(`!!${expression}`));
    const { result } = await this.browser.command('Runtime.evaluate', { expression });
    const { objectId } = result as { readonly objectId: string };
    await this.browser.command('DOM.setFileInputFiles', { files: [path], objectId });
  }

  /** Saves later downloads in `folder`. */
  async downloadTo(folder: string): Promise<void> {
    const settings = { behavior: 'allow', downloadPath: folder };
    await this.browser.command('Page.setDownloadBehavior', settings);
  }

  #focusEditor(): Promise<void> {
    return this.#until('the editor has the focus', () =>
      this.browser.evaluate(`((one) => (one?.focus(), !!one))(${EDITOR})`),
    );
  }

  /** Replaces the content of the editor. */
  async typeValue(text: string): Promise<void> {
    await this.#focusEditor();
    const event = { type: 'keyDown', key: 'a', modifiers: 2, commands: ['selectAll'] };
    await this.browser.command('Input.dispatchKeyEvent', event);
    await this.browser.type(text);
    await this.waitForValue(text.split('\n')[0] ?? '');
  }

  /** Pastes at the editor's cursor. */
  async pasteValue(text: string): Promise<void> {
    await this.#focusEditor();
    await this.browser.evaluate(`{
      const clipboardData = new DataTransfer();
      clipboardData.setData('text/plain', ${JSON.stringify(text)});
      ${EDITOR}.dispatchEvent(new ClipboardEvent('paste', { clipboardData, cancelable: true }));
    }`);
  }

  /** Waits for a command that contains `part`, and returns it. */
  async command(part: string): Promise<string> {
    const find = `[...document.querySelectorAll('.command pre, code')]
      .map((one) => one.textContent).find((text) => text.includes(${JSON.stringify(part)})) ?? ''`;
    let found = '';
    await this.#until(`there is a command with ${part}`, async () => {
      found = await this.browser.evaluate(find);
      return found !== '';
    });
    return found;
  }

  /** Replaces the content of the named field. */
  async fill(name: string, text: string): Promise<void> {
    await this.#withControl(
      name,
      `const field = one.matches('label') ? one.control : one;
      field.focus();
      field.select?.();`,
    );
    if (text === '') await this.browser.press('Delete');
    else await this.browser.type(text);
  }

  /** Returns the serious and critical accessibility violations of the page. */
  async violations(): Promise<Violation[]> {
    if (await this.browser.evaluate('globalThis.axe === undefined')) {
      const source = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');
      await this.browser.evaluate(`void (() => { ${source} })()`);
    }
    const found = await this.browser.evaluate<Violation[]>(
      `axe.run(document, { resultTypes: ['violations'] }).then(({ violations }) => violations.map(
        ({ id, impact, help, nodes }) => ({ id, impact, help, nodes: nodes.map((one) => one.html) })))`,
    );
    return found.filter(({ impact }) => impact === 'serious' || impact === 'critical');
  }

  /** Runs the callback in the light theme, in the dark theme, and at the width of a phone. */
  async inEachView(inspect: (view: string) => Promise<void>): Promise<void> {
    for (const [name, view] of VIEWS) {
      await this.browser.setView(view);
      // Wait two frames for the page to render again.
      await this.browser.evaluate(
        'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))',
      );
      await inspect(name);
    }
    await this.browser.setView(VIEWS[0][1]);
  }

  /** Saves a screenshot of each view if `CONCLAVE_PICTURES` names a directory. */
  async saveScreenshots(name: string): Promise<void> {
    const folder = process.env['CONCLAVE_PICTURES'];
    if (folder === undefined) return;
    await this.inEachView(async (view) => {
      await new Promise((resolve) => setTimeout(resolve, 300));
      const file = join(folder, `${name}-${view}.png`);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, await this.browser.screenshot());
    });
  }

  async close(): Promise<void> {
    const { errors } = this.browser;
    await this.browser.close();
    if (errors.length > 0) throw new Error(`the page reported errors:\n${errors.join('\n')}`);
  }
}

const VIEWS = [
  ['light', { width: 1280, isDark: false }],
  ['dark', { width: 1280, isDark: true }],
  ['phone', { width: 390, isDark: false }],
] as const;
