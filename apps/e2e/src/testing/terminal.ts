/** Runs commands on a pseudo-terminal. Node.js cannot open one, so this uses Python. */
import { type CommandResult, run } from './process.js';

interface TypedInput {
  /** The output to wait for, after the previous input. */
  readonly after: string;
  readonly keys: string;
  /** Also waits until echo is off. A program may print its prompt first, and there is no event for it. */
  readonly isSecret?: boolean;
}

const TERMINAL = `
import fcntl, json, os, pty, struct, sys, termios, time
inputs = json.loads(sys.argv[1])
pid, terminal = pty.fork()
if pid == 0:
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack('HHHH', 20, 40, 0, 0))
    os.execvp(sys.argv[2], sys.argv[2:])
output, start = b'', 0
while True:
    if inputs and inputs[0]['after'].encode() in output[start:]:
        start = len(output)
        while inputs[0].get('isSecret') and termios.tcgetattr(terminal)[3] & termios.ECHO:
            time.sleep(0.01)
        os.write(terminal, inputs.pop(0)['keys'].encode())
    try:
        chunk = os.read(terminal, 4096)
    except OSError:
        break
    if not chunk:
        break
    output += chunk
sys.stdout.buffer.write(output)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`;

/** The terminal has 40 columns. `stdout` of the result is everything that it displayed. */
export function runOnTerminal(
  command: readonly string[],
  inputs: readonly TypedInput[],
  env: Record<string, string> = {},
): Promise<CommandResult> {
  return run('python3', ['-c', TERMINAL, JSON.stringify(inputs), ...command], { env });
}
