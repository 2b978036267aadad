/**
 * Buffered, synchronous output to a file descriptor.
 *
 * A write blocks while a pipe is full. If the reader has exited, output is discarded without an
 * error.
 *
 * Any text may contain keys, values or names. On a terminal, control characters and invalid UTF-8 are
 * therefore escaped here, for all subcommands. Pipes and files receive the original bytes.
 */
import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { decodeStrictUtf8, escapeBytes, escapeText, hideSecrets } from '@conclave/base';

const BATCH_CHARS = 64 * 1024;
/** The wait for a full pipe doubles from the first to the second, so a fast reader is not slowed. */
const WAIT_MS_MIN = 0.05;
const WAIT_MS_MAX = 2;
/** Control characters other than tab and newline, and the characters that reorder text. */
const TERMINAL_CONTROLS = /(?![\t\n])[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu;
/**
 * Until it is written, a color is an unpaired surrogate: this base plus the color's code. Text that
 * was decoded from UTF-8 cannot contain one, so user data cannot pass for a color.
 */
const COLOUR_BASE = 0xdc00;
const COLOUR_MARKS = /[\udc00-\udc02\udc1f\udc20]/gu;

export class Output {
  readonly #fd: number;
  readonly #isTerminal: boolean;
  #pending = '';
  #gone = false;

  constructor(fd: number, isTerminal = isatty(fd)) {
    this.#fd = fd;
    this.#isTerminal = isTerminal;
  }

  /** True once the reader has exited, so the subcommand can stop. */
  get gone(): boolean {
    return this.#gone;
  }

  line(text: string): void {
    this.add(`${text}\n`);
    if (this.#pending.length >= BATCH_CHARS) this.flush();
  }

  /** Writes a line immediately. It is bound, so it can be passed as a callback. */
  readonly print = (text: string): void => {
    this.line(text);
    this.flush();
  };

  /** Writes text immediately, without a newline. */
  text(text: string): void {
    this.add(text).flush();
  }

  /** Adds text to the next write. */
  add(text: string): this {
    this.#pending += this.#shown(text);
    return this;
  }

  /** Adds a control sequence to the next write. It must not contain user data. */
  control(sequence: string): this {
    this.#pending += sequence;
    return this;
  }

  /** Writes bytes immediately. They must not end within a character. */
  bytes(bytes: Uint8Array): void {
    if (this.#isTerminal) return this.text(terminalText(bytes));
    this.flush();
    this.write(bytes);
  }

  flush(): void {
    const bytes = Buffer.from(this.#pending);
    this.#pending = '';
    this.write(bytes);
  }

  #shown(text: string): string {
    const safe = this.#isTerminal ? text.replace(TERMINAL_CONTROLS, escapeText) : text;
    return safe.replace(COLOUR_MARKS, (mark) => `\x1b[${mark.charCodeAt(0) - COLOUR_BASE}m`);
  }

  protected write(bytes: Uint8Array): void {
    let at = 0;
    let waits = 0;
    while (at < bytes.length && !this.#gone) {
      try {
        at += writeSync(this.#fd, bytes, at);
        waits = 0;
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'EPIPE' || code === 'EOF') this.#gone = true;
        else if (code === 'EAGAIN') pause(Math.min(WAIT_MS_MIN * 2 ** waits++, WAIT_MS_MAX));
        else throw error;
      }
    }
  }
}

/** Standard error, which omits the credentials of URLs. */
export class ErrorOutput extends Output {
  readonly #inputs: readonly string[];

  constructor(args: readonly string[], environment: Readonly<Record<string, string | undefined>>) {
    super(2);
    const flags = args.filter((arg, i) => arg.startsWith('-') || args[i - 1]?.startsWith('-'));
    const variables = Object.keys(environment).filter((name) => name.includes('CTL_'));
    this.#inputs = [...flags, ...variables.map((name) => environment[name] ?? '')];
  }

  override add(text: string): this {
    return super.add(hideSecrets(text, this.#inputs));
  }
}

/** Escapes the lines that are not valid UTF-8. */
function terminalText(bytes: Uint8Array): string {
  const lineText = (line: string): string => {
    const raw = Buffer.from(line, 'latin1');
    return decodeStrictUtf8(raw) ?? escapeBytes(raw);
  };
  return (
    decodeStrictUtf8(bytes) ??
    Buffer.from(bytes)
      .toString('latin1')
      .replace(/[^\n]+/g, lineText)
  );
}

function pause(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** A hint has its own line on standard error, so that the error before it keeps etcd's exact text. */
export function printHint(err: Output, hint: string): void {
  err.print(`Hint: ${hint}`);
}

// Terminal colors. They are disabled in pipes and files, and by NO_COLOR. Only `Output` can
// write colored text.

export interface Colours {
  /** For headings and names. */
  strong(text: string): string;
  /** For errors. */
  bad(text: string): string;
  good(text: string): string;
  /** For secondary information. */
  faint(text: string): string;
}

function hasColours(isTerminal: boolean, environment: NodeJS.ProcessEnv): boolean {
  return isTerminal && !environment['NO_COLOR'] && environment['TERM'] !== 'dumb';
}

/** `isTerminal` refers to the stream that the text is written to. */
export function coloursFor(isTerminal: boolean, environment: NodeJS.ProcessEnv): Colours {
  const isOn = hasColours(isTerminal, environment);
  const mark = (code: number): string => (isOn ? String.fromCharCode(COLOUR_BASE + code) : '');
  const paint = (code: number) => (text: string) => mark(code) + text + mark(0);
  return { strong: paint(1), bad: paint(31), good: paint(32), faint: paint(2) };
}
