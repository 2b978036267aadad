/** Wraps node:fs so that chosen functions fail once or permanently, or make a short write. */
import { type FileSystem, NODE_FS } from '../files/file-system.js';

export interface Fault {
  /** Function names, such as `writev` or `fsyncSync`. */
  readonly calls: readonly string[];
  /** The number of matching calls that succeed before the first failure. */
  readonly after?: number;
  /** The number of calls that fail. Default: all. */
  readonly times?: number;
  readonly code: string;
  /** Writes this many bytes of the failing write first, as a full disk does. */
  readonly shortBytes?: number;
}

type Callback = (error: Error | null, ...rest: unknown[]) => void;

function injectedError(code: string): Error {
  return Object.assign(new Error(`${code}: injected`), { code });
}

/** Returns the wrapped functions and a counter of failed calls. */
export function faultyFs(fault: Fault): { readonly system: FileSystem; failed: () => number } {
  let seen = 0;
  let failed = 0;
  const system: Record<string, unknown> = { ...NODE_FS };
  for (const call of fault.calls) {
    const real = (NODE_FS as unknown as Record<string, (...args: unknown[]) => unknown>)[call];
    if (real === undefined) throw new Error(`no such function: ${call}`);
    system[call] = (...args: unknown[]): unknown => {
      const hit = seen++ >= (fault.after ?? 0) && failed < (fault.times ?? Infinity);
      if (!hit) return real(...args);
      failed++;
      const done = args.at(-1);
      if (typeof done !== 'function') throw injectedError(fault.code);
      const reply = done as Callback;
      const short = fault.shortBytes ?? 0;
      if (short === 0 || (call !== 'writev' && call !== 'write')) {
        setImmediate(reply, injectedError(fault.code));
        return undefined;
      }
      // Report a short write for the bytes that fit. The next call fails.
      failed--;
      seen--;
      return shortWrite(call, args, short, reply);
    };
  }
  const shortWrite = (call: string, args: unknown[], short: number, reply: Callback): void => {
    if (spent) {
      failed++;
      setImmediate(reply, injectedError(fault.code));
      return;
    }
    spent = true;
    const fd = args[0] as number;
    const chunks = call === 'writev' ? (args[1] as Uint8Array[]) : [args[1] as Uint8Array];
    const position = (call === 'writev' ? args[2] : args[4]) as number;
    const bytes = Buffer.concat(chunks).subarray(0, short);
    NODE_FS.write(fd, bytes, 0, bytes.length, position, (error, written) => {
      reply(error, written);
    });
  };
  let spent = false;
  return { system: system as unknown as FileSystem, failed: () => failed };
}
