import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestCli } from '../../testing/cli.js';
import { casIn } from './certificate-directory.js';

const STAGES = ['trust', 'issue', 'retire'] as const;
const NAMES = ['member', 'gateway', 'discovery', 'user-root'];

let cli: TestCli;
let root: string;
const at = (file: string): string => join(root, file);
const read = (file: string): string => fs.readFileSync(at(file), 'utf8');
const certs = (command: string, ...args: string[]): ReturnType<TestCli['run']> =>
  cli.run(['certs', command, at('pki'), ...args]);
const rotate = (stage: string): ReturnType<TestCli['run']> => certs('rotate-ca', '--stage', stage);

/** `certs install` verifies every pair against both the new and the installed CAs. */
function deploy(source: string, ...flags: string[]): ReturnType<TestCli['run']> {
  const target = ['--dest', at('etc'), '--owner', String(process.getuid?.())];
  return cli.run(['certs', 'install', at(source), ...NAMES, ...target, ...flags]);
}

function contents(pattern = /\.(crt|key|pem)$/): Record<string, string> {
  const files = fs.readdirSync(at('pki'), { recursive: true, encoding: 'utf8' });
  return Object.fromEntries(files.filter((f) => pattern.test(f)).map((f) => [f, read(`pki/${f}`)]));
}

async function complete(stage: string): Promise<void> {
  expect(await rotate(stage)).toMatchObject({ code: 0, err: '' });
  const flags = stage === 'retire' ? ['--replace-ca'] : [];
  expect(await deploy('pki', ...flags)).toMatchObject({ code: 0, err: '' });
}

beforeEach(async () => {
  root = fs.mkdtempSync(join(tmpdir(), 'conclave-certs-'));
  await (cli = new TestCli()).start();
  await certs('init', '--hosts', 'a', '--users', 'root,ann');
  await certs('revoke', '--list-only', 'ann');
  await deploy('pki');
});
afterEach(() => {
  jest.restoreAllMocks();
  cli.stop();
  fs.rmSync(root, { recursive: true });
});

test('two rotations lose no key, and a stage that is repeated or out of order changes nothing', async () => {
  expect((await rotate('retire')).err).toContain('the next stage is trust');
  for (const stage of [...STAGES, ...STAGES]) {
    const keys = Object.values(contents(/\.key$/));
    await complete(stage);
    const after = contents();
    expect(Object.values(after)).toEqual(expect.arrayContaining(keys));
    expect(casIn(at('etc'))).toHaveLength(stage === 'retire' ? 1 : 2);
    await complete(stage);
    const wrong = { trust: 'retire', issue: 'trust', retire: 'issue' }[stage];
    expect(await rotate(wrong)).toMatchObject({ code: 1, err: expect.stringContaining('next') });
    expect(contents()).toEqual(after);
  }
  expect(fs.readdirSync(at('pki/old-ca'))).toHaveLength(2);
});

test('certificates can be renewed between the stages', async () => {
  const [old] = casIn(at('pki'));
  for (const stage of STAGES) {
    await complete(stage);
    expect((await certs('renew')).code).toBe(0);
    expect((await deploy('pki')).code).toBe(0);
  }
  expect(casIn(at('etc'))).not.toContain(old);
});

// A directory in the place of a temporary file makes that write fail.
test.each([
  ['trust', 'ca-next.pem'],
  ['trust', 'ca.crt'],
  ['issue', 'ca.key'],
  ['issue', 'member.key'],
  ['issue', 'gateway.crt'],
  ['issue', 'revoked.crl'],
] as const)('stage %s continues after it failed to write %s', async (stage, file) => {
  const keys = Object.values(contents(/\.key$/));
  const position = STAGES.indexOf(stage);
  for (const earlier of STAGES.slice(0, position)) await complete(earlier);
  fs.mkdirSync(at(`pki/${file}.tmp`));
  expect((await rotate(stage)).code).toBe(1);
  fs.rmdirSync(at(`pki/${file}.tmp`));
  expect((await rotate(STAGES[position + 1] as string)).err).toContain(`next stage is ${stage}`);
  for (const later of STAGES.slice(position)) await complete(later);
  expect(Object.values(contents())).toEqual(expect.arrayContaining(keys));
});

test('a host that missed the first stage installs it from the copy', async () => {
  await rotate('trust');
  await rotate('issue');
  expect((await deploy('pki')).code).toBe(1);
  const [serial] = fs.readdirSync(at('pki/old-ca'));
  expect((await deploy(`pki/old-ca/${serial}`)).code).toBe(0);
  expect((await deploy('pki')).code).toBe(0);
});

test('an expired CA is replaced with one deployment', async () => {
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 3_651 * 86_400_000);
  for (const stage of STAGES) expect((await rotate(stage)).code).toBe(0);
  expect((await deploy('pki')).code).toBe(0);
});

test('a CA that was added by hand stays trusted', async () => {
  await cli.run(['certs', 'init', at('other'), '--hosts', 'a']);
  fs.appendFileSync(at('pki/ca.crt'), read('other/ca.crt'));
  for (const stage of STAGES) await complete(stage);
  expect(casIn(at('etc'))).toEqual([...casIn(at('other')), expect.any(String)]);
});

test.each([[[]], [['--stage', 'toString']]])('rejects %j', async (args) => {
  const err = expect.stringContaining('--stage must be trust, issue or retire');
  expect(await certs('rotate-ca', ...args)).toMatchObject({ code: 2, err });
});
