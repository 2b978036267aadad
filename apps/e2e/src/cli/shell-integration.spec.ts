/**
 * Tests shell completion in real shells, and checks the man pages for warnings.
 * `tools/release/share-files.ts` generates both.
 */
import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { bundle, run, tool } from '../testing/process.js';

const SHARE = join(REPO_ROOT, 'dist/share');

let directory: string;
let cluster: TestCluster;
let env: Record<string, string>;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'conclave-shells-'));
  symlinkSync(bundle('cli'), join(directory, 'conclavectl'));
  expect(await run(process.execPath, tool('release/share-files.ts'))).toMatchObject({
    code: 0,
  });
  cluster = await TestCluster.start({ members: 1 });
  for (const key of ['app/a/port', 'app/b', 'apple']) await cluster.etcdctl(['put', key, 'x']);
  env = {
    PATH: `${directory}:${process.env['PATH']}`,
    TERM: 'dumb',
    ETCDCTL_ENDPOINTS: cluster.endpoints,
  };
});
afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

/** Without the flag, completion gives up on the cluster after 400 ms. */
const GET = 'conclavectl get --command-timeout 30s';

/** The text typed before Tab, and the expected completed line. */
const LINES = [
  ['conclavectl mem', 'conclavectl member '],
  ['conclavectl member li', 'conclavectl member list '],
  ['conclavectl member list --cons', 'conclavectl member list --consistency '],
  ['conclavectl get --write-out=j', 'conclavectl get --write-out=json '],
  [`${GET} appl`, `${GET} apple `],
  [`${GET} app/a`, `${GET} app/a/`],
] as const;

/**
 * Types each line into a shell on a pseudo-terminal, and waits for the completion. The terminal
 * comes from zsh's `zpty`, whose `-r` option waits for a pattern.
 */
async function typed(shell: string, ready: string): Promise<void> {
  const script = join(directory, 'type.zsh');
  const steps = LINES.map(([line, whole]) => {
    // A shell echoes only the added text, and may move the cursor back over a trailing space.
    const rest = whole.slice(line.length).trimEnd();
    return `type_ '${line}' '${rest}'`;
  });
  writeFileSync(
    script,
    `zmodload zsh/zpty
say() { zpty -w -n t "$1" }
type_() { say "$1"$'\\t'; zpty -r t seen "*$1$2*" || exit 1; print -r -- "went on: $1$2"; say $'\\x15' }
zpty -e t '${shell}'
say $'${ready}; PS1=REA""DY\\n'
zpty -r t seen '*READY*' || exit 1
${steps.join('\n')}
zpty -d t
`,
  );
  const result = await run('zsh', ['-f', script], { env, timeoutMs: 40_000 });
  const went = result.stdout.split('\n').filter((line) => line.startsWith('went on: '));
  expect(went).toEqual(LINES.map(([, whole]) => `went on: ${whole.trimEnd()}`));
}

it('bash completes commands, flags, their values and keys', async () => {
  const file = join(SHARE, 'bash-completion/completions/conclavectl');
  await typed('bash --norc --noprofile -i', `source ${file}`);
});

it('zsh completes commands, flags, their values and keys', async () => {
  const file = join(SHARE, 'zsh/site-functions/_conclavectl');
  const dump = join(directory, 'zcompdump');
  await typed('zsh -f -i', `autoload -U compinit; compinit -u -d ${dump}; source ${file}`);
});

it('fish completes commands, flags, their values and keys', async () => {
  const file = join(SHARE, 'fish/vendor_completions.d/conclavectl.fish');
  const asked = LINES.map(([line]) => `complete -C "${line}"`).join('; ');
  const { stdout } = await run('fish', ['-N', '-c', `source ${file}; ${asked}`], { env });
  const words = stdout.trimEnd().split('\n');
  const last = (line: string): string => line.trimEnd().split(' ').at(-1) as string;
  expect(words.map((word) => word.split('\t')[0])).toEqual(LINES.map(([, whole]) => last(whole)));
});

it('every program has a man page without a warning', async () => {
  const pages = join(SHARE, 'man/man1');
  const names = ['conclave-discovery', 'conclave-gateway', 'conclave-node', 'conclavectl'];
  expect(readdirSync(pages)).toEqual(names.map((name) => `${name}.1`));
  for (const name of names) {
    const args = ['-man', '-Tutf8', '-ww', '-P-c', join(pages, `${name}.1`)];
    const { stdout, stderr } = await run('groff', args);
    expect(stderr).toBe('');
    expect(stdout).toContain(`${name} - `);
  }
});
