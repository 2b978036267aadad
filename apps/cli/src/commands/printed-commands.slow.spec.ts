/** Passes every command in the programs' messages, the console and the manual to the real parser. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Advice,
  KUBEADM,
  PROCESS,
  SYSTEMD,
  composeCommands,
  helmCommands,
  renderAdvice,
} from '@conclave/diagnostics';
import { parseSync } from '@swc/core';
import * as actions from '../../../../libs/client/diagnostics/src/advice/actions.js';
import { DISCOVERY_FLAGS } from '../../../discovery/src/flag-table.js';
import { GATEWAY_FLAGS } from '../../../gateway/src/flag-table.js';
import { FLAG_GROUPS } from '../../../node/src/features.js';
import { programOf } from '../shared/command.js';
import { findCommand } from '../shared/find-command.js';
import { CONNECTION, CONNECTION_SWITCHES } from '../shared/flags/flag-table.js';
import { readFlags } from '../shared/flags/parse-flags.js';
import { COMMANDS } from './command-table.js';

const ROOT = join(__dirname, '../../../..');
const PROGRAM = /conclave(ctl|-node|-gateway|-discovery)/;
/** Ends at punctuation, or at an operator of the shell. */
const COMMAND =
  /(?<![\w.-])(conclavectl|conclave-(?:node|gateway|discovery))(?:\.js)? +((?:(?![.,:] |[.,:]$| #| -- )[^`;()|&<>\n])+)/gm;
const SERVER_FLAGS: Readonly<Record<string, readonly { readonly name: string }[]>> = {
  'conclave-node': FLAG_GROUPS.flatMap(([, flags]) => flags),
  'conclave-gateway': GATEWAY_FLAGS,
  'conclave-discovery': DISCOVERY_FLAGS,
};
/** After these words, the program's name is part of a sentence. */
const PROSE = ['as', 'differs', 'through'];
const BUILT_IN = /^--?(h|help|help-all|version|throwaway)$/;

function filesOf(...patterns: string[]): [file: string, text: string][] {
  return execFileSync('git', ['ls-files', ...patterns], { cwd: ROOT, encoding: 'utf8' })
    .split('\n')
    .filter(
      (file) =>
        file !== '' &&
        existsSync(join(ROOT, file)) &&
        !/spec\.|testing\/|e2e\/|bench\/|CHANGELOG|\/adr\//.test(file),
    )
    .map((file): [string, string] => [file, readFileSync(join(ROOT, file), 'utf8')])
    .filter(([, text]) => PROGRAM.test(text));
}

function problemOf(program: string, line: string): string | null {
  const args = (line.match(/(?:'[^']*'|"[^"]*"|[^\s'"])+/g) ?? []).filter(
    (one) => !BUILT_IN.test(one),
  );
  if (program in SERVER_FLAGS) {
    const names = args.flatMap((arg) => /^--([a-z\d-]+)/.exec(arg)?.[1] ?? []);
    return names.find((name) => !SERVER_FLAGS[program]?.some((flag) => flag.name === name)) ?? null;
  }
  if (PROSE.includes(args[0] ?? '')) return null;
  if (programOf(args[0]) !== null) args.shift();
  const found = findCommand(args, COMMANDS, CONNECTION_SWITCHES);
  if (found.type === 'family') return null;
  if (found.type === 'unknown')
    return /(^| )[a-z][\w-]*$/.test(found.path) ? 'unknown command' : null;
  const { flags = [], path } = found.command;
  // These accept the connection flags, although their help omits them.
  const connects = found.command.connects || /^(migrate|snapshot)/.test(path);
  // Text may name a flag without its value.
  const result = readFlags([...found.args, 'VALUE'], [...flags, ...(connects ? CONNECTION : [])]);
  return typeof result === 'string' ? result : null;
}

function expectAccepted(sources: (readonly [string, string[]])[], countMin: number): void {
  const results = sources.flatMap(([source, texts]) =>
    [
      ...texts
        .join('\n')
        .replaceAll('\\\n', ' ')
        .replaceAll(/\$\([^()]*\)/g, 'X')
        .matchAll(COMMAND),
    ].map(([all, program = '', line = '']) => {
      const problem = problemOf(program, line);
      return problem && `${source}: ${all}: ${problem}`;
    }),
  );
  expect(results.filter(Boolean)).toEqual([]);
  expect(results.length).toBeGreaterThan(countMin);
}

interface SyntaxNode {
  readonly type?: string;
  readonly value: string;
  readonly operator?: string;
  readonly left: SyntaxNode;
  readonly right: SyntaxNode;
  readonly quasis?: readonly { readonly cooked: string }[];
}

/** A computed part becomes `X`. */
function textOf(node: SyntaxNode): string {
  if (node.type === 'StringLiteral' || node.type === 'JSXText') return node.value;
  if (node.type === 'BinaryExpression' && node.operator === '+')
    return textOf(node.left) + textOf(node.right);
  return (
    node.quasis
      ?.map(({ cooked }) => cooked)
      .join(' X ')
      .replaceAll(/--? X /g, 'X') ?? 'X'
  );
}

function textsIn(node: unknown): string[] {
  if (typeof node !== 'object' || node === null) return [];
  return [textOf(node as SyntaxNode), ...Object.values(node).flatMap(textsIn)].filter((text) =>
    PROGRAM.test(text),
  );
}

test('an unknown command or flag is found', () => {
  expect(problemOf('conclavectl', 'recover rewind')).toBe('unknown command');
  expect(problemOf('conclavectl', 'recover rejoin --force')).toContain('unknown flag');
  expect(problemOf('conclave-node', '--name a --rejoin')).toBe('rejoin');
});

test('the commands in the programs and the console are accepted', () => {
  const sources = filesOf('apps/*.ts', 'apps/*.tsx', 'libs/*.ts').map(
    ([file, text]) =>
      [file, textsIn(parseSync(text, { syntax: 'typescript', tsx: file.endsWith('x') }))] as const,
  );
  const examples = COMMANDS.flatMap((one) => one.examples ?? []).map((line) =>
    PROGRAM.test(line) ? line : `conclavectl ${line}`,
  );
  expectAccepted([...sources, ['help', examples]], 150);
});

test('the commands in the manual and the alerts are accepted', () => {
  const pages = filesOf('*.md').map(
    ([file, text]) =>
      [
        file,
        [...(text.match(/```(?:sh|console)\n[^]*?```|`[^`\n]+`/g) ?? [])].map((code) =>
          code.replaceAll(/^#.*/gm, ''),
        ),
      ] as const,
  );
  expectAccepted(
    [
      ...pages,
      ...filesOf('deploy/observe/alerts.yml', '*/NOTES.txt').map(
        ([file, text]): [string, string[]] => [file, [text]],
      ),
    ],
    200,
  );
});

test('the commands of every action are accepted in every deployment', () => {
  const { recoverCommands: _commands, ...all } = actions;
  const services = [
    PROCESS,
    SYSTEMD,
    KUBEADM,
    composeCommands(undefined),
    composeCommands('member'),
    helmCommands('a/b'),
  ];
  const rendered = Object.entries(all).map(([name, action]) => {
    const advice =
      typeof action === 'function'
        ? (action as (...args: unknown[]) => Advice)('1', '2', '3')
        : action;
    return [
      name,
      services.flatMap((service) => renderAdvice(advice, service)).map(({ text }) => text),
    ] as const;
  });
  expectAccepted(rendered, 150);
});
