/** The code that `npm run mutation` mutates, and the unit tests that must detect the mutants. */

export interface Target {
  /** Parts of the paths of the sources. Tests are never mutated. */
  readonly sources: readonly string[];
  /** Matches the paths of the nearest unit tests. */
  readonly tests: RegExp;
}

export interface Area {
  readonly name: string;
  readonly targets: readonly Target[];
  /** The lowest accepted score in percent. Without it, `survivors.json` must explain every survivor. */
  readonly scoreMin?: number;
  /** Runs about one in this many mutants. */
  readonly sampling?: number;
}

export const AREAS: readonly Area[] = [
  {
    name: 'authentication',
    targets: [
      {
        sources: ['state/auth/src/', 'statemachine/src/apply/auth-applier.ts'],
        tests: /state\/auth\/src\/|statemachine\/src\/(apply\/)?auth|api\/src\/auth\/[\w-]+\.spec/,
      },
      {
        sources: ['server/api/src/auth/', 'server/api/src/call/admission.ts'],
        tests: /server\/api\/src\/(auth\/|call\/|api\.spec)/,
      },
      { sources: ['gateway/src/cache/permissions.ts'], tests: /gateway\/src\/cache\// },
    ],
  },
  {
    name: 'proposals',
    targets: [
      {
        sources: ['replica/src/proposals/'],
        tests: /replica\/src\/(proposals\/|failover\.spec|replica\.spec)/,
      },
    ],
  },
  {
    name: 'revision-gaps',
    scoreMin: 96.2,
    targets: [
      {
        sources: [
          'mvcc/src/revision-gaps.ts',
          'statemachine/src/recovery.ts',
          'replica/src/maintenance/gap-crossing.ts',
        ],
        tests: /mvcc\/src\/revision-gaps|statemachine\/src\/recovery|maintenance\/gap-crossing/,
      },
    ],
  },
  {
    name: 'startup',
    scoreMin: 98.3,
    sampling: 8,
    targets: [
      {
        sources: ['recovery/src/member/decide'],
        tests: /(recovery\/src\/member|member\/src\/startup)\/decide/,
      },
    ],
  },
];
