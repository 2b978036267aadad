import type { Flag } from './flag-values.js';
import { parseBool, parseDurationMs } from './flag-values.js';

/** What was set, by flag name; what was not is absent, and has its default. */
export type Settings = ReadonlyMap<string, string>;

/** Settings by the name of their flag, each as what it means. Asking for an unknown flag is a mistake. */
export class FlagReader {
  readonly #settings: Settings;
  readonly #flags: ReadonlyMap<string, Flag>;

  constructor(settings: Settings, flags: ReadonlyMap<string, Flag>) {
    this.#settings = settings;
    this.#flags = flags;
  }

  /** Whether this program has such a flag. */
  readonly has = (name: string): boolean => this.#flags.has(name);

  readonly text = (name: string): string => {
    return this.#settings.get(name) ?? (this.#flags.get(name) as Flag).fallback;
  };

  readonly number = (name: string): number => Number(this.text(name));

  readonly bool = (name: string): boolean => parseBool(this.text(name)) === true;

  readonly durationMs = (name: string): number => parseDurationMs(this.text(name)) ?? 0;

  /** Parts between commas, without blanks around them; empty parts are left out. */
  readonly list = (name: string): string[] => {
    const parts = this.text(name).split(',');
    return parts.map((part) => part.trim()).filter((part) => part !== '');
  };

  /** As `list`; `http` where no scheme is given, and no slash at the end. */
  readonly urls = (name: string): string[] => {
    return this.list(name).map((url) => {
      return (url.includes('://') ? url : `http://${url}`).replace(/\/$/, '');
    });
  };
}
