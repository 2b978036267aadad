/** Runs the scripts of the package tests in a container whose only network is its own loopback. */
import { Container } from '../../../apps/e2e/src/testing/hosts/container.js';
import { run } from '../host.js';

/** `systemctl start` waits forever for a member that never becomes ready. */
const SCRIPT_TIMEOUT_SECONDS = 300;

export class BootedContainer {
  readonly #container: Container;

  private constructor(container: Container) {
    this.#container = container;
  }

  /** Boots `root`, calls `action` and shuts down. */
  static async use(
    root: string,
    flags: readonly string[],
    action: (container: BootedContainer) => void,
  ): Promise<void> {
    const container = await Container.boot(root, flags);
    try {
      action(new BootedContainer(container));
    } finally {
      await container.stop();
    }
  }

  /** Runs a shell script as root and returns its trimmed output. Throws if a command fails. */
  sh(script: string): string {
    const journal = "trap '[ $? = 0 ] || journalctl --lines 40 >&2' EXIT";
    const shell = ['timeout', `${SCRIPT_TIMEOUT_SECONDS}`, 'sh', '-euc', `${journal}\n${script}`];
    return run('nsenter', this.#container.enter(shell)).trim();
  }
}
