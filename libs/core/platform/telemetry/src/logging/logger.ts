/** Filters log lines by level and writes them to each output. */
import { type LogFields, type LogLevel, type LogValue, assert, hideSecrets } from '@conclave/base';
import { openOutput } from './log-output.js';
import type { LogRotation } from './log-rotation.js';
import { LogSink, type SinkFile } from './log-sink.js';
import { DEFAULT_CALLER, KNOWN_MESSAGES } from './messages.js';

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** `stderr`, `stdout`, `default`, `systemd/journal`, or paths of files to append to. */
  readonly outputs: readonly string[];
  /** If it is not set, files are not rotated. */
  readonly rotation?: LogRotation | null;
  readonly wallMs?: () => number;
  /** Opens an output; replaced in tests. */
  readonly open?: (output: string) => SinkFile;
  /** Called with the number of dropped lines. */
  readonly dropped?: (lines: number) => void;
}

const NO_FIELDS: LogFields = Object.freeze({});
const OUTPUTS_MAX = 16;

export class Logger {
  readonly #sinks: readonly LogSink[];
  /** Receives a fatal error that no output has accepted. Null if stderr is an output. */
  readonly #openFallback: (() => LogSink) | null;
  readonly #format: LogFormat;
  readonly #wallMs: () => number;
  readonly #levelIndex: number;

  /** Throws a `ConclaveError` with code `log-output` if an output cannot be opened. */
  constructor(options: LoggerOptions) {
    assert(options.outputs.length <= OUTPUTS_MAX, 'the number of outputs is within the limit');
    this.#format = options.format;
    this.#wallMs = options.wallMs ?? Date.now;
    this.#levelIndex = LOG_LEVELS.indexOf(options.level);
    const open = options.open ?? ((output) => openOutput(output, options.rotation));
    const dropped = options.dropped ?? ((): void => undefined);
    // `default` means `stderr`, which must not receive a line twice.
    const outputs = new Set(options.outputs.map((o) => (o === 'default' ? 'stderr' : o)));
    this.#sinks = [...outputs].map((output) => new LogSink(open(output), dropped));
    const hasFallback = outputs.size > 0 && !outputs.has('stderr');
    this.#openFallback = hasFallback ? () => new LogSink(open('stderr'), dropped) : null;
  }

  /** A `caller` field overrides the caller from `KNOWN_MESSAGES`. */
  log(level: LogLevel, message: string, fields: LogFields = NO_FIELDS): void {
    if (LOG_LEVELS.indexOf(level) < this.#levelIndex) return;
    const given = fields['caller'];
    const known = KNOWN_MESSAGES.get(message) ?? DEFAULT_CALLER;
    const caller = typeof given === 'string' ? given : known;
    const line = formatLine(this.#format, this.#wallMs(), level, caller, message, fields);
    for (const sink of this.#sinks) sink.line(line, level);
    if (level === 'fatal' && this.#sinks.every((sink) => sink.isDead)) {
      const fallback = this.#openFallback?.();
      fallback?.prepareExit();
      fallback?.line(line, level);
    }
  }

  /** Calls `done` when every output is flushed or has failed. */
  close(done: () => void): void {
    let open = this.#sinks.length;
    if (open === 0) setImmediate(done);
    for (const sink of this.#sinks) {
      sink.close(() => {
        if (--open === 0) done();
      });
    }
  }

  /** See `LogSink.prepareExit`. */
  prepareExit(): void {
    for (const sink of this.#sinks) sink.prepareExit();
  }
}

export type LogFormat = 'json' | 'console';

/** In ascending severity. */
const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'fatal'];

const TEXT_CHARS_MAX = 16 * 1024;

/** Every message and every string in a field passes through this function. */
function loggable(text: string): string {
  return hideSecrets(text.length <= TEXT_CHARS_MAX ? text : `${text.slice(0, TEXT_CHARS_MAX)}...`);
}

function jsonValue(value: LogValue): string {
  switch (typeof value) {
    case 'object':
      return value === null ? 'null' : `[${value.map(jsonValue).join(',')}]`;
    case 'string':
      return JSON.stringify(loggable(value));
    case 'bigint':
      return value.toString();
    case 'number':
      return Number.isFinite(value) ? String(value) : `"${value}"`;
    default:
      return String(value);
  }
}

function jsonFields(fields: LogFields): string {
  let out = '';
  for (const [name, value] of Object.entries(fields)) {
    if (name === 'caller') continue;
    out += `,${JSON.stringify(name)}:${jsonValue(value)}`;
  }
  return out;
}

/**
 * Formats a log line as zap does: JSON with the same fields in the same order, or the console
 * format.
 *
 * Returns the line with its newline. The timestamp is RFC 3339 with milliseconds.
 */
function formatLine(
  format: LogFormat,
  wallMs: number,
  level: LogLevel,
  caller: string,
  message: string,
  fields: LogFields,
): string {
  const ts = new Date(wallMs).toISOString();
  const rest = jsonFields(fields);
  if (format === 'json') {
    const head = `{"level":"${level}","ts":"${ts}","caller":${JSON.stringify(caller)}`;
    return `${head},"msg":${JSON.stringify(loggable(message))}${rest}}\n`;
  }
  const text = loggable(message).replaceAll('\n', '\\n');
  const tail = rest === '' ? '' : `\t{${rest.slice(1)}}`;
  return `${ts}\t${level}\t${caller}\t${text}${tail}\n`;
}
