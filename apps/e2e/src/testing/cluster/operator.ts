/** Runs the commands of the manual and of `conclavectl doctor` in a shell, as an operator does. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '@conclave/base';
import { REPO_ROOT } from '../paths.js';
import {
  type CommandResult,
  TestProcess,
  bundle,
  healthy,
  run,
  runApp,
  until,
} from '../process.js';
import type { MemberSlot, TestCluster } from './cluster.js';

const FUNCTION = `conclavectl() { exec '${process.execPath}' '${bundle('cli')}' "$@"; }`;
/** A command that a shell would only split at spaces. It can run in a reused process. */
const PLAIN_COMMAND = /^conclavectl ([\w ,./:=@-]+?) *(?: # .*)?$/;
/** These commands return once the member that they add has started and caught up. */
const WAITS_FOR_MEMBER = /^conclavectl member (replace|add(?!.* --learner))/;

/** Returns the commands in one section of an operator guide or of a page relative to it, without their output. */
export function documentedCommands(guide: string, heading: string): string[] {
  const text = readFileSync(join(REPO_ROOT, 'docs/guides/operators', guide), 'utf8');
  const section = text.split(/^##+ /m).find((part) => part.startsWith(`${heading}\n`)) ?? '';
  const commands = [...section.matchAll(/```(sh|console)\n(.*?)\n *```/gs)].flatMap(
    ([, language, block = '']) => {
      const lines = block.replaceAll(/ *\\\n */g, ' ').split('\n');
      const prompt = language === 'sh' ? /^ */ : /^ *\$ /;
      return lines.filter((line) => prompt.test(line)).map((line) => line.replace(prompt, ''));
    },
  );
  if (commands.length === 0) throw new Error(`${guide} has no commands in ${heading}`);
  return commands;
}

export class Operator {
  /** The variables of the operator's shell. */
  readonly env: Record<string, string> = {};
  readonly #cluster: TestCluster;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  shell(line: string): Promise<CommandResult> {
    const options = { env: this.env, cwd: this.#cluster.directory };
    const args = PLAIN_COMMAND.exec(line)?.[1]?.split(/ +/);
    if (args !== undefined) return runApp('cli', args, options);
    return run('sh', ['-c', `${FUNCTION}; ${line}`], options);
  }

  /** Returns the output, or rejects if the command fails. */
  async must(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.shell(line);
    if (code !== 0) throw new Error(`${line} exited with ${code}: ${stdout}${stderr}`);
    return stdout;
  }

  /**
   * Runs commands in order. `# on NAME` selects the host, on which `DATA-DIR` is the member's directory.
   * After a start, every command but the start of another member waits until the member is ready.
   */
  async follow(commands: readonly string[]): Promise<void> {
    let waiting: TestProcess | null = null;
    const started: MemberSlot[] = [];
    for (const command of commands) {
      const name = /# on (\w+)$/.exec(command)?.[1];
      const host = this.#cluster.members.find((one) => one.name === name);
      const line = host === undefined ? command : this.#onHost(host, command);
      const isStart = host !== undefined && line.startsWith('conclave-node ');
      // A member that was prepared to rejoin is started first, and waits until it is added.
      if (started.length > 0 && /^conclavectl member (add|replace|remove)/.test(line)) {
        await this.must(line);
        continue;
      }
      if (!isStart || started.includes(host)) {
        await healthy(started.splice(0), undefined, this.#cluster.tls);
      }
      if (WAITS_FOR_MEMBER.test(line)) waiting = await this.#addMember(line);
      else if (!isStart) await this.must(line);
      else {
        await this.#start(host, line);
        started.push(host);
        if (waiting !== null && (await waiting.ended).code !== 0) {
          throw new Error(`${waiting.output}\n${host.process.output.slice(-3_000)}`);
        }
        waiting = null;
      }
    }
  }

  #onHost(host: MemberSlot, command: string): string {
    const usual = this.#cluster
      .memberArguments(host)
      .map((one) => shellWord(one))
      .join(' ');
    return command
      .replaceAll('DATA-DIR', host.dataDir)
      .replace('-- USUAL-FLAGS', () => `-- ${usual}`);
  }

  async #addMember(line: string): Promise<TestProcess> {
    const command = new TestProcess('sh', ['-c', `${FUNCTION}; ${line}`], this.env);
    const isAdded = (): boolean => command.output.includes('added as learner');
    await until(line, () => isAdded() || command.exit !== null);
    if (!isAdded()) throw new Error(`${line} failed: ${command.output}`);
    return command;
  }

  async #start(member: MemberSlot, line: string): Promise<void> {
    // A new member has no process yet.
    await member.process?.stop('SIGTERM');
    const words = await this.must(line.replace('conclave-node USUAL-FLAGS', "printf '%s\\n'"));
    this.#cluster.startMember(member, words.split('\n').filter(Boolean));
  }
}
