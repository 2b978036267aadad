/**
 * Runs the commands of docs/guides/operators/kubernetes.md against one member and a real kube-apiserver, with only the
 * addresses replaced.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { ApiServer, type Workspace } from '../testing/kubernetes/control-plane.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { type CommandResult, bundle, isReady, run, startApp, until } from '../testing/process.js';

const GUIDE = readFileSync(join(REPO_ROOT, 'docs/guides/operators/kubernetes.md'), 'utf8');
const withKubernetes = testWithPrograms('kube-apiserver', 'kubectl');

let workspace: Workspace;
let clientUrl: string;
/** The `export` commands that have been run so far. */
let variables: string[];

beforeEach(() => {
  workspace = { directory: mkdtempSync(join(tmpdir(), 'conclave-kube-guide-')), started: [] };
  variables = [];
});

afterEach(async () => {
  await Promise.all(workspace.started.map((process) => process.stop('SIGKILL')));
  rmSync(workspace.directory, { recursive: true, force: true });
});

/** The lines of the code blocks under a heading, with continuation lines joined and addresses replaced. */
function codeLines(heading: string): string[] {
  const section = GUIDE.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`the guide has no section "${heading}"`);
  return [...section.matchAll(/^```\w+\n(.*?)\n```$/gms)]
    .map((match) => match[1])
    .join('\n')
    .replaceAll(/\\\n */g, '')
    .replaceAll(/(,?https:\/\/10\.0\.0\.\d:2379)+/g, clientUrl)
    .replaceAll(/(,?10\.0\.0\.\d)+/g, '127.0.0.1')
    .split('\n');
}

function commands(heading: string): string[] {
  return codeLines(heading)
    .filter((line) => line.startsWith('$ '))
    .map((line) => line.slice(2));
}

function shell(command: string): Promise<CommandResult> {
  if (command.startsWith('export ')) variables.push(command);
  const script = [
    `conclavectl() { '${process.execPath}' '${bundle('cli')}' "$@"; }`,
    `cd '${workspace.directory}'`,
    ...variables,
    command,
  ];
  return run('bash', ['--norc', '-ec', script.join('\n')]);
}

async function succeed(command: string): Promise<string> {
  const { code, stdout, stderr } = await shell(command);
  if (code !== 0) throw new Error(`${command} exited with ${code}: ${stderr}`);
  return stdout;
}

/** Creates the certificates and starts a member with the flags that `certs init` prints. */
async function startMember(extraFlags: readonly string[]): Promise<void> {
  const [clientPort, peerPort] = await freePorts(2);
  clientUrl = `https://127.0.0.1:${clientPort}`;
  const peerUrl = `https://127.0.0.1:${peerPort}`;
  const [init = '', ...checks] = commands('Create certificates');
  const paragraphs = (await succeed(init)).split('\n\n');
  const tlsFlags = paragraphs.find((text) => text.startsWith('conclave-node'))?.match(/--\S+/g);
  const member = startApp('node', [
    ...memberAddressFlags({
      name: 'm',
      dataDir: join(workspace.directory, 'm'),
      clientUrl,
      peerUrl,
    }),
    '--initial-cluster',
    `m=${peerUrl}`,
    ...(tlsFlags ?? []),
    '--bcrypt-cost=4',
    ...extraFlags,
  ]);
  workspace.started.push(member);
  await until('the member is ready', () => isReady(member));
  for (const command of checks) await succeed(command);
}

function startApiServer(compactionInterval: string): Promise<ApiServer> {
  const [line = ''] = codeLines('kube-apiserver');
  const flags = line.replaceAll('pki/', `${workspace.directory}/pki/`).match(/--\S+/g) ?? [];
  const interval = `--etcd-compaction-interval=${compactionInterval}`;
  return ApiServer.startWith(workspace, 'apiserver', [...flags, interval]);
}

async function isCompacted(): Promise<boolean> {
  const [command = '', expected = ''] = codeLines('Verify compaction');
  return (await shell(command.slice(2))).stderr.includes(expected);
}

withKubernetes('with authentication enabled, the API server compacts the history', async () => {
  await startMember([]);
  for (const command of commands('Enable authentication')) await succeed(command);
  expect(await succeed('conclavectl auth status')).toContain('Authentication Status: true');
  expect(await isCompacted()).toBe(false);
  const server = await startApiServer('1s');
  await server.reported('create', 'namespace', 'demo');
  await until('the history is compacted', isCompacted);
  expect(server.process.output).not.toContain('permission denied');
});

exhaustiveOnly(withKubernetes)(
  'with a restricted role, the member compacts the history',
  async () => {
    await startMember(['--auto-compaction-retention=1s']);
    const restricted = [
      'etcdctl role add all-keys',
      "etcdctl role grant-permission all-keys readwrite --prefix ''",
      'etcdctl user grant-role kube-apiserver all-keys',
      'etcdctl user revoke-role kube-apiserver root',
    ];
    for (const command of [...commands('Enable authentication'), ...restricted]) {
      await succeed(command);
    }
    const server = await startApiServer('0');
    await server.reported('create', 'namespace', 'demo');
    await until('the history is compacted', isCompacted);
    expect(server.process.output).not.toContain('permission denied');
  },
);
