/**
 * Formats a log line as zap does: JSON with the same fields in the same order, or the console
 * format.
 */
import type { LogFields, LogLevel, LogValue } from '@conclave/base';

export type LogFormat = 'json' | 'console';

/** In ascending severity. */
export const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'fatal'];

const TEXT_CHARS_MAX = 16 * 1024;

function cut(text: string): string {
  return text.length <= TEXT_CHARS_MAX ? text : `${text.slice(0, TEXT_CHARS_MAX)}...`;
}

function jsonValue(value: LogValue): string {
  switch (typeof value) {
    case 'object':
      return value === null ? 'null' : `[${value.map(jsonValue).join(',')}]`;
    case 'string':
      return JSON.stringify(cut(value));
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

/** Returns the line with its newline. The timestamp is RFC 3339 with milliseconds. */
export function formatLine(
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
    return `${head},"msg":${JSON.stringify(cut(message))}${rest}}\n`;
  }
  const text = cut(message).replaceAll('\n', '\\n');
  const tail = rest === '' ? '' : `\t{${rest.slice(1)}}`;
  return `${ts}\t${level}\t${caller}\t${text}${tail}\n`;
}
