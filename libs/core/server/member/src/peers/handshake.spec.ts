import type { Hello, LinkIdentity } from '@conclave/wire';
import { type KnownMember, validateHello } from './handshake.js';

const SELF: LinkIdentity = {
  clusterId: 1n,
  memberId: 10n,
  incarnation: 100n,
  feature: 3,
  name: 'self',
};
const KNOWN: KnownMember = { state: 'member', incarnation: 200n };

function hello(fields: Partial<Hello>): Hello {
  return {
    type: 'hello',
    role: 'member',
    clusterId: 1n,
    from: 20n,
    to: 10n,
    incarnation: 200n,
    session: 0n,
    feature: 2,
    name: 'peer',
    peerURLs: [],
    ...fields,
  };
}

function validate(fields: Partial<Hello>, clusterFeature: number, path = '/raft'): string | null {
  const reason = validateHello(hello(fields), SELF, path, () => KNOWN, clusterFeature);
  return reason && `${reason.code}: ${reason.text}`;
}

describe('the feature number in a hello', () => {
  test("rejects a member below the cluster's feature number, with advice", () => {
    expect(validate({ feature: 2 }, 3)).toBe(
      'feature-too-low: member 14 supports feature numbers up to 2, but the cluster uses 3; ' +
        'upgrade it to a release that supports 3',
    );
  });

  test("accepts a member at or above it, regardless of this build's own number", () => {
    expect([validate({ feature: 3 }, 3), validate({ feature: 9 }, 3)]).toEqual([null, null]);
  });

  test('is ignored for a gateway, which applies no entries', () => {
    expect(validate({ role: 'gateway', from: 0n, feature: 0 }, 3, '/link')).toBeNull();
  });

  test('is checked after the incarnation', () => {
    expect(validate({ incarnation: 201n, feature: 0 }, 3)).toMatch(/^other-incarnation: /);
  });
});
