import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE } from '@conclave/base';
import { MemberRevocations } from './member-revocations.js';

/** Saved data: later builds must keep reading it. */
const SAVED = '{"format":1,"serials":["a"],"users":[{"name":"ann","untilMs":5}]}\n';

test('an older state adds to the saved revocations, and removes none', () => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-revocations-'));
  fs.writeFileSync(join(directory, 'revocations.json'), SAVED);
  const revocations = new MemberRevocations(
    directory,
    { clientTls: null, peerTls: null },
    NO_PROBE,
  );
  fs.rmSync(directory, { recursive: true });
  expect(revocations.update({ serials: ['b'], users: [{ name: 'ann', untilMs: 4 }] })).toEqual({
    serials: ['a', 'b'],
    users: [{ name: 'ann', untilMs: 5 }],
  });
});
