/**
 * The tests of a release that must fail against this build. Add an entry only if the test expects a wrong
 * result. Any other failure is a regression.
 */
import {
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  type RecentRelease,
} from '../../../apps/e2e/src/testing/process.js';

export interface ExpectedDifference {
  readonly releases: readonly RecentRelease[];
  /** Relative to apps/e2e/src. */
  readonly file: string;
  /** The full name, including that of its `describe` block. */
  readonly test: string;
  /** Matches the error, so that the entry does not excuse another failure of the test. */
  readonly failure: RegExp;
  /** The wrong result of those releases. */
  readonly corrects: string;
}

export const EXPECTED_DIFFERENCES: readonly ExpectedDifference[] = [
  {
    releases: [RELEASE_0_6, RELEASE_0_5, RELEASE_0_4],
    file: 'api/openapi.spec.ts',
    test: 'a member conforms to its OpenAPI document (seed 1)',
    failure: /Expected pattern: \/Tested: 11[^]*Tested: 19\b/,
    corrects: 'The test counts the operations of the API, to which /api/locks has added eight.',
  },
  {
    releases: [RELEASE_0_4],
    file: 'cli/apply.spec.ts',
    test: 'one run secures the store, and a second changes nothing',
    failure: /\+ authentication\n\+ key app\/port\n\+ quota app\/: bytes 1048576\n\d+ changes made/,
    corrects: 'apply enabled authentication last, so a rejected key left the store open.',
  },
  {
    releases: [RELEASE_0_4],
    file: 'cli/apply.spec.ts',
    test: 'a changed key is kept, and other items are deleted only with --prune',
    failure: /"- user old",\s+\+ +"- role app: read on key shared",\s+\+ +"- quota app\/: keys"/,
    corrects:
      'apply --prune deleted users last, so they briefly had access that neither file gave.',
  },
  {
    releases: [RELEASE_0_4],
    file: 'cli/basics.spec.ts',
    test: 'conclavectl exits with 2 on a usage error and 1 on a failure, and prints the reason to stderr',
    failure: /directory \/nowhere does not exist/,
    corrects: 'A missing data directory was reported as a missing identity file.',
  },
  {
    releases: [RELEASE_0_4],
    file: 'cli/register.spec.ts',
    test: 'registers a healthy command again if it ignores SIGTERM',
    failure: /waited \d+ ms for: "stays: unregistered\nstays: registered"/,
    corrects: 'register wrote its key again after SIGTERM, so a draining service got new clients.',
  },
];
