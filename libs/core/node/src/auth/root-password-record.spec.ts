import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE, type Passwords, encodeUtf8 } from '@conclave/base';
import {
  type RootPasswordPorts,
  checkRootPassword,
  previewRootPassword,
} from './root-password-record.js';

/** Version 1 of `member/root-password`, for the password `first`. */
const SAVED =
  '{"format":1,"salt":"c2FsdCBvZiAxNiBieXRlcw==","hash":"ngOAXMzkIvHIcN8nwjlVvBfoGZb9Hsp+m2x+bx01TKE="}\n';
const SOURCE = { rootPasswordFile: '/secret' };
const PASSWORDS = {
  verify: (given: string, hash: string, done: (error: null, isMatch: boolean) => void) =>
    done(null, given === hash),
};
const log = jest.fn();

let [dataDir, record] = ['', ''];
beforeEach(() => {
  dataDir = fs.mkdtempSync(join(tmpdir(), 'conclave-root-record-'));
  record = join(dataDir, 'member', 'root-password');
  fs.mkdirSync(join(dataDir, 'member'));
  fs.writeFileSync(record, SAVED);
});
afterEach(() => fs.rmSync(dataDir, { recursive: true }));

/** Root's password is `local` until the member has caught up. */
function start(file: string, stored: string, local = stored): Promise<void> {
  const ports = {
    probe: { ...NO_PROBE, log },
    passwords: PASSWORDS,
    replica: {
      machine: { auth: { user: () => ({ password: encodeUtf8(local) }) } },
      linearizableRead(_: number, done: (error: null) => void) {
        local = stored;
        done(null);
      },
    },
  };
  const directory = join(dataDir, 'member');
  return checkRootPassword(file, SOURCE, directory, ports as unknown as RootPasswordPorts);
}

test('a changed file that root does not match is refused at every start, and in a dry run', async () => {
  await expect(start('second', 'first')).rejects.toThrow(/\/secret has changed.*user passwd root/);
  expect(fs.readFileSync(record, 'utf8')).toBe(SAVED);
  const preview = (file: string, stored: string, mayBeBehind = false) => {
    const data = { auth: { isEnabled: true, rootHash: encodeUtf8(stored) }, mayBeBehind };
    return previewRootPassword(
      file,
      { ...SOURCE, dataDir },
      data,
      PASSWORDS as unknown as Passwords,
    );
  };
  await expect(preview('second', 'first')).rejects.toThrow('/secret has changed');
  expect(await preview('second', 'first', true)).toHaveLength(1);
  const accepted = [preview('first', 'other'), preview('second', 'second'), preview('second', '')];
  expect(await Promise.all(accepted)).toEqual([[], [], []]);
});

test.each([
  { what: 'the file is unchanged', file: 'first', stored: 'other', local: 'other' },
  { what: 'root has the new password', file: 'second', stored: 'second', local: 'second' },
  { what: 'it has missed the new password', file: 'second', stored: 'second', local: 'first' },
  { what: 'root has no password', file: 'second', stored: '', local: '' },
])('a member starts if $what, and again after user passwd', async ({ file, stored, local }) => {
  await start(file, stored, local);
  await start(file, 'later');
});

test.each([null, '{', '{"format":2}'])(
  'a member with the record %j accepts any file, and notices its next change',
  async (text) => {
    if (text === null) fs.rmSync(record);
    else fs.writeFileSync(record, text);
    log.mockClear();
    await start('second', 'other');
    expect(log.mock.calls).toEqual([
      ['warn', expect.stringContaining('root has another password'), expect.anything()],
    ]);
    await expect(start('third', 'other')).rejects.toThrow('has changed');
  },
);

test('a member starts if it cannot write the record', async () => {
  fs.rmSync(join(dataDir, 'member'), { recursive: true });
  await expect(start('second', 'second')).resolves.toBeUndefined();
});
