/**
 * Compares `conclavectl user`, `role` and `auth` with etcdctl, each against its own TLS server. The
 * same commands must produce the same output and exit codes.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { type CommandResult, bundle, until } from '../testing/process.js';
import { SecurePair, startEtcd, startNode } from '../testing/tls/secure-server.js';

/** Masks IDs, etcdctl's log lines on stderr, and the prompts that only etcdctl prints to stdout. */
function shown({ code, stdout, stderr }: CommandResult): CommandResult {
  return {
    code,
    stdout: stdout
      .replace(/^[\da-f]+, started.*:\d+/gm, 'ID, started')
      .replace(/"(cluster_id|member_id|raft_term)":\d+/g, '"$1":N')
      .replace(/^(Type p|P)assword.*: \n/gm, ''),
    stderr: stderr.replace(/^(\{"level".*|stty: .*|Hint: .*|(Type p|P)assword.*: )\n/gm, ''),
  };
}

const againstEach = sampledEach<[string, typeof startNode]>(
  describe,
  [['a Conclave member', startNode]],
  [['etcd', startEtcd]],
);

againstEach('against %s', (_name, start) => {
  let pair: SecurePair;

  beforeAll(async () => {
    pair = await SecurePair.start(start);
  });
  afterAll(async () => {
    await pair?.stop();
  });

  /** `line` holds space-separated arguments, in which `''` is an empty argument. */
  async function same(line: string, input = '', variables = {}): Promise<CommandResult> {
    const args = line.split(' ').map((word) => (word === "''" ? '' : word));
    const [theirs, own] = await Promise.all([
      pair.etcdctl(args, input, variables),
      pair.conclavectl(args, input, variables),
    ]);
    expect({ line, ...shown(own) }).toEqual({ line, ...shown(theirs) });
    return own;
  }

  async function all(lines: string): Promise<void> {
    for (const line of lines.trim().split('\n')) await same(line.trim());
  }

  test('users, roles and permissions are added, listed and deleted', async () => {
    expect((await same('user list')).stdout).toBe('');
    expect((await same('user add ann:secret')).stdout).toBe('User ann created\n');
    await all(`
      user add ann:again
      user add bob --new-user-password b:b
      user add cert --no-password
      user add dot:d -w json
      user list
      user list -w json
      role add reader
      role add reader
      role add writer -w json
      role list
      role grant-permission reader read foo
      role grant-permission reader READ a c
      role grant-permission reader write pre --prefix
      role grant-permission reader readwrite x --from-key
      role grant-permission writer write '' --prefix
      role grant-permission writer read '' --from-key
      role grant-permission writer readwrite ''
      role grant-permission nobody read foo
      role get reader
      role get reader -w json
      role get writer
      role get nobody
      user grant-role ann reader
      user grant-role ann writer
      user grant-role ann nobody
      user grant-role nobody reader
      user get ann
      user get ann -w json
      user get ann --detail
      user get ann --detail -w json
      user get nobody
      role revoke-permission reader foo
      role revoke-permission reader foo
      role revoke-permission reader a c
      role revoke-permission reader pre --prefix
      role revoke-permission reader x --from-key
      role revoke-permission writer '' --prefix
      role get writer
      user revoke-role ann reader
      user revoke-role ann reader
      user delete dot
      user delete dot
      role delete writer
      role delete writer
      user get ann
      role list -w json`);
  });

  test('invalid commands fail with the same messages and exit codes', async () => {
    await all(`
      user add
      user add a b
      user add :x
      user get
      user delete
      user passwd
      user list x
      user grant-role a
      user revoke-role a
      role add
      role get
      role delete a b
      role list x
      role grant-permission r
      role grant-permission r read
      role grant-permission r some k
      role grant-permission r read k e --prefix
      role grant-permission r read k e --from-key
      role grant-permission r read k --prefix --from-key
      role grant-permission r read '' --prefix --from-key
      role revoke-permission r
      auth enable x
      auth disable x
      user list -w table
      user list -w what
      role get reader -w table`);
  });

  test('passwords are read from stdin, or prompted for twice', async () => {
    await same('user add line --interactive=false', 'from-a-line\nmore\n');
    await same('user add empty --interactive=false');
    await same('user add asked', 'one\none\n');
    await same('user add asked-again', 'one\ntwo\n');
    await same('user add silent');
    await same('user passwd nobody --interactive=false', 'x\n');
    await same('user passwd asked', 'two\ntwo\n');
    await same('user list');
  });

  test('a terminal shows the same prompts and does not echo the passwords', async () => {
    for (const answers of [['hidden', 'hidden'], ['hidden', 'other'], ['']]) {
      const [theirs, own] = await pair.typed(['user', 'passwd', 'asked'], answers);
      expect({ answers, ...own }).toEqual({ answers, ...theirs });
      expect(own.stdout).toContain('Password of asked: ');
      expect(own.stdout).not.toContain('hidden');
    }
  });

  test('with authentication enabled, commands run as the named user', async () => {
    await same('auth enable');
    await same('user list --user ann:secret');
    await all(`
      user add root:r:t
      auth enable
      auth enable
      user list
      auth disable
      --user root:r:t auth enable
      --user root:r:t user list
      --user root --password r:t user get root
      --user root:r:t --password r:t user list
      --user root:wrong user list
      --user nobody:x role list
      --user ann:secret user get ann
      --user ann:secret user get root
      --user ann:secret user list
      --user ann:secret member list
      --user root:r:t user delete root
      --user root:r:t role delete root
      --user ann:secret auth disable`);
    expect((await pair.conclavectl(['get', 'a'])).stderr).toBe(
      'Error: etcdserver: user name is empty\nHint: authentication is enabled. Pass --user NAME[:PASSWORD].\n',
    );
    await same('user list', '', { ETCDCTL_USER: 'root:r:t' });
    await same('user list', '', { ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'r:t' });
    await same('user list --user root', 'r:t\n');
    const [theirs, own] = await pair.typed(['user', 'list', '--user', 'root'], ['r:t']);
    expect(own).toEqual(theirs);
    await same('--user root:r:t user add no-login --no-password');
    const passwd = ['--user=root:r:t', 'user', 'passwd', 'no-login', '--interactive=false'];
    expect((await pair.conclavectl(passwd, 'x\n')).stderr).toContain('created without a password');
    await same('--user root:r:t auth disable');
    expect((await same('user list')).code).toBe(0);
  });

  test('a password appears neither in errors nor in the process list', async () => {
    for (const args of [
      ['user', 'add', 'x', '--new-user-pasword=secret-1'],
      ['user', 'list', '-psecret-1'],
      ['user', 'add', 'x:secret-1', '--endpoints', '127.0.0.1:1'],
      ['user', 'list', '--user', 'x:secret-1', '--endpoints', '127.0.0.1:1'],
    ]) {
      const result = await pair.conclavectl(args);
      expect(result.code).not.toBe(0);
      expect(result.stdout + result.stderr).not.toContain('secret');
    }
    const asking = ['user', 'passwd', 'ann', '--user=root:secret-2', '--interactive=false'];
    // The process waits for a password that is never typed.
    const waiting = spawn(process.execPath, [bundle('cli'), ...asking], { stdio: 'pipe' });
    try {
      await until('the process title hides the arguments', () => {
        const words = readFileSync(`/proc/${waiting.pid}/cmdline`, 'utf8');
        return words.replaceAll('\0', '') === 'conclavectl';
      });
    } finally {
      waiting.kill('SIGKILL');
    }
  });
});
