/**
 * The console in a real browser, used as a person would: things are found by the words on them. Whatever the page
 * complained of fails the test that closes it.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Browser } from './browser.js';
import { until } from '../process.js';

/**
 * For the page: what can be used and has this name, by its words, label or title; `Copy …`: a name that begins so.
 * Nothing else will do, for what is meant may come a moment later than its neighbour.
 */
const NAMED = String.raw`(name) => {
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

export interface Violation {
  readonly id: string;
  readonly impact: string;
  readonly help: string;
  readonly nodes: readonly string[];
}

export class ConsolePage {
  readonly browser: Browser;
  readonly #url: string;

  private constructor(browser: Browser, url: string) {
    this.browser = browser;
    this.#url = url;
  }

  /** `url` of a member or gateway; `at`: where in the console, such as `keys?at=app/`. */
  static async open(url: string, at = 'overview'): Promise<ConsolePage> {
    const browser = await Browser.open(null);
    await browser.command('Security.setIgnoreCertificateErrors', { ignore: true });
    const page = new ConsolePage(browser, `${url}/console/`);
    await browser.setView({ width: 1280, isDark: false });
    await browser.goTo(`${page.#url}#/${at}`);
    return page;
  }

  async goTo(at: string): Promise<void> {
    await this.browser.evaluate(`location.hash = ${JSON.stringify(`#/${at}`)}`);
  }

  async logIn(name: string, password: string): Promise<void> {
    await this.fill('Username', name);
    await this.fill('Password', password);
    await this.click('Log in');
    await until(`${name} is logged in`, () =>
      this.browser.evaluate(`!!document.querySelector('nav')`),
    );
  }

  /** All that can be read. */
  text(): Promise<string> {
    return this.browser.evaluate('document.body.innerText');
  }

  /** Waits until the page says so; a text, or a pattern. */
  async says(what: string | RegExp): Promise<void> {
    const isThere = (text: string): boolean => {
      return typeof what === 'string' ? text.includes(what) : what.test(text);
    };
    await until(`the page says ${String(what)}`, async () => isThere(await this.text())).catch(
      async (error: Error) => {
        const heard = this.browser.complaints.join('\n');
        throw new Error(`${error.message}, but:\n${await this.text()}\n${heard}`);
      },
    );
  }

  /** Clicks what has this name, once it is there and may be clicked. */
  async click(name: string): Promise<void> {
    const found = `(${NAMED})(${JSON.stringify(name)})`;
    await until(`there is ${name}`, () => {
      return this.browser.evaluate(`(${found}?.disabled ?? !${found}) === false`);
    });
    await this.browser.evaluate(`${found}.click()`);
  }

  /** Types into the field of this name, in the place of what is in it. */
  async fill(name: string, text: string): Promise<void> {
    const found = `(${NAMED})(${JSON.stringify(name)})`;
    await until(`there is ${name}`, () => this.browser.evaluate(`!!${found}`));
    await this.browser.evaluate(`{
      const one = ${found};
      const field = one.matches('label') ? one.control : one;
      field.focus();
      field.select?.();
    }`);
    if (text === '') await this.browser.press('Delete');
    else await this.browser.type(text);
  }

  /** What keeps people from using the page as it is now, if it is serious. */
  async violations(): Promise<Violation[]> {
    const source = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');
    await this.browser.evaluate(`globalThis.axe === undefined && void (() => { ${source} })()`);
    const found = await this.browser.evaluate<Violation[]>(
      `axe.run(document, { resultTypes: ['violations'] }).then(({ violations }) => violations.map(
        ({ id, impact, help, nodes }) => ({ id, impact, help, nodes: nodes.map((one) => one.html) })))`,
    );
    return found.filter(({ impact }) => impact === 'serious' || impact === 'critical');
  }

  /** Runs `look` with light and dark colours, and at the width of a phone. */
  async inEachView(look: (view: string) => Promise<void>): Promise<void> {
    for (const [name, view] of VIEWS) {
      await this.browser.setView(view);
      // Two frames later it is drawn anew.
      await this.browser.evaluate(
        'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))',
      );
      await look(name);
    }
    await this.browser.setView(VIEWS[0][1]);
  }

  /** Into `CONCLAVE_PICTURES`, if that names a folder: each view in a file of its own. */
  async pictures(name: string): Promise<void> {
    const folder = process.env['CONCLAVE_PICTURES'];
    if (folder === undefined) return;
    await this.inEachView(async (view) => {
      await new Promise((resolve) => setTimeout(resolve, 300));
      const file = join(folder, `${name}-${view}.png`);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, await this.browser.picture());
    });
  }

  async close(): Promise<void> {
    const { complaints } = this.browser;
    await this.browser.close();
    if (complaints.length > 0) throw new Error(`the page complained:\n${complaints.join('\n')}`);
  }
}

const VIEWS = [
  ['light', { width: 1280, isDark: false }],
  ['dark', { width: 1280, isDark: true }],
  ['phone', { width: 390, isDark: false }],
] as const;
