/** Runs the manual's consumer, and compares its view with the store. */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { RawClient } from '../clients/raw-client.js';
import { REPO_ROOT } from '../paths.js';
import { TestProcess, until } from '../process.js';
import { storeView } from './load.js';

export class ExampleConsumer extends TestProcess {
  constructor(urls: string, env: Record<string, string> = {}) {
    super(process.execPath, [join(REPO_ROOT, 'docs/examples/feed-consumer.mjs'), urls], env);
  }

  /** Waits until the consumer reports its view as correct, and that view equals the store. */
  async matches(client: RawClient): Promise<void> {
    await until('the consumer runs', () => this.output !== '', 60_000);
    const isEqual = async (): Promise<boolean> => {
      if (this.exit !== null) throw new Error(`the consumer exited: ${this.output.slice(-500)}`);
      const stored = [...(await storeView(client)).keys].map(([key, { value }]) => [key, value]);
      this.output = '\n';
      this.kill('SIGUSR2');
      const printed = () => /^\{.*\}\n/m.exec(this.output)?.[0] ?? '';
      await until('the consumer prints its view', () => printed() !== '');
      return isDeepStrictEqual(JSON.parse(printed()), {
        isCorrect: true,
        keys: Object.fromEntries(stored),
      });
    };
    await until("the consumer's view equals the store", isEqual, 90_000);
  }
}
