/** The machines of the production guide, on which tests run the manual's shell blocks. */
import type { CommandResult, MemberBuild } from '../process.js';

export interface Host {
  /** The directory that is this host's `/`. The operator's shell starts in its `root`. */
  readonly root: string;
  /** Runs a Bash script, which continues after a failed command, like a paste. Prompts are confirmed. */
  shell(script: string): Promise<CommandResult>;
  /** Kills the member, and leaves it stopped. */
  crash(): Promise<void>;
  /** Resolves when the member serves again. */
  reboot(): Promise<void>;
  /** Selects the program for the member's next start. */
  install(build: MemberBuild): void;
}

export interface Site {
  readonly hosts: readonly [Host, Host, Host];
  readonly workstation: Host;
  /** Returns the URL at which the test reaches an address of the guide. */
  url(documented: string): string;
  stop(): Promise<void>;
}

/** Makes the edit that the guide requires on each host. */
export function forHost(script: string, number: number): string {
  return script.replace('NAME=n1 ADDRESS=10.0.0.1', `NAME=n${number} ADDRESS=10.0.0.${number}`);
}
