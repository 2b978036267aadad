/** Compares the certificate verifier with Go's crypto/x509 on generated chains. `SEED` selects them. */
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { isExhaustive } from '@conclave/testkit/exhaustive';
import { hasPrerequisite, requiring } from '@conclave/testkit/prerequisites';
import {
  type GeneratedChain,
  HOSTS,
  THEMES,
  generateChain,
} from '../../../../libs/core/transport/sockets/src/testing/generated-chains.js';
import { matchesHost } from '../../../../libs/core/transport/sockets/src/x509/certificate-rules.js';
import { parseCertificate } from '../../../../libs/core/transport/sockets/src/x509/certificate.js';
import { encodePem } from '../../../../libs/core/transport/sockets/src/x509/der.js';
import {
  parseAnchors,
  verifyIssuers,
  verifyLeaf,
} from '../../../../libs/core/transport/sockets/src/x509/verify-chain.js';
import { checkerProgram, hasChecker } from '../testing/checkers.js';
import { run } from '../testing/process.js';

const SEED = testSeed(process.env);
const BATCHES = isExhaustive ? 16 : 1;
const BATCH_SIZE = 150;
const withGo = requiring(
  test,
  'the x509 checker',
  hasPrerequisite('the x509 checker', hasChecker('x509')),
);
/** Go accepts some of these chains, which violate RFC 5280. docs/reference/security.md lists them. */
const STRICTER = /anyPolicy is mapped|negative or invalid DER integer|this name: "::ffff:/;

/** The identity that a chain proves, or the reason why it is rejected. */
interface Result {
  readonly error: string;
  readonly commonName: string;
  readonly hosts: readonly string[];
}

function verify({ presented, trusted, purpose }: GeneratedChain): Result {
  try {
    const [leaf, ...issuers] = presented.map(parseCertificate);
    const anchors = parseAnchors(trusted.map((der) => encodePem('CERTIFICATE', der)));
    verifyLeaf(leaf!, purpose, Date.now());
    verifyIssuers(leaf!, issuers, anchors, purpose, Date.now());
    return {
      error: '',
      commonName: leaf!.commonName,
      hosts: HOSTS.filter((host) => matchesHost(leaf!, host)),
    };
  } catch (error) {
    return {
      error: [String(error), ...trusted.flatMap(parseErrors)].join(),
      commonName: '',
      hosts: [],
    };
  }
}

function parseErrors(der: Buffer): string[] {
  try {
    parseCertificate(der);
    return [];
  } catch (error) {
    return [String(error)];
  }
}

function inputOf({ presented, trusted, purpose }: GeneratedChain): string {
  const encode = (ders: readonly Buffer[]) => ders.map((der) => der.toString('base64'));
  return JSON.stringify({
    presented: encode(presented),
    trusted: encode(trusted),
    purpose,
    hosts: HOSTS,
  });
}

withGo.each(THEMES)(
  `SEED=${SEED}: chains with random %s have the same result as in Go`,
  async (theme) => {
    const random = new Random(SEED);
    const differences: string[] = [];
    for (let batch = 0; batch < BATCHES; batch++) {
      const chains = Array.from({ length: BATCH_SIZE }, () => generateChain(random, theme));
      const { stdout } = await run(checkerProgram('x509'), [], {
        input: chains.map(inputOf).join('\n'),
      });
      const results = stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as Result);
      const accepted = results.filter(({ error }) => error === '').length;
      expect(Math.min(accepted, BATCH_SIZE - accepted)).toBeGreaterThan(BATCH_SIZE / 20);
      for (const [i, chain] of chains.entries()) {
        const [ours, theirs] = [verify(chain), results[i]!];
        const [a, b] = [ours, theirs].map(
          (result) =>
            result.error || `accepts ${JSON.stringify([result.commonName, result.hosts])}`,
        );
        if (a !== b && !(ours.error && theirs.error) && !STRICTER.test(ours.error))
          differences.push(`Conclave: ${a}; Go: ${b}; input: ${inputOf(chain)}`);
      }
    }
    expect(differences.join('\n')).toBe('');
  },
);
