/**
 * A Python program that runs a command on a pseudo-terminal and prints what it shows. Its arguments
 * are the text to wait for, the keys to type then, and the command.
 */
export const TERMINAL = `
import fcntl, os, pty, struct, sys, termios
text, key, command = sys.argv[1].encode(), sys.argv[2].encode(), sys.argv[3:]
pid, terminal = pty.fork()
if pid == 0:
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack('HHHH', 20, 40, 0, 0))
    os.execvp(command[0], command)
seen = b''
if not text:
    os.write(terminal, key)
    key = b''
while True:
    try:
        piece = os.read(terminal, 4096)
    except OSError:
        break
    if not piece:
        break
    seen += piece
    if key and text in seen:
        os.write(terminal, key)
        key = b''
sys.stdout.buffer.write(seen)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`;
