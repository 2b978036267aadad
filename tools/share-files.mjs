// Writes dist/share, which an installation copies into its PREFIX/share: a man page of each program, from the
// tables that the programs read their lines by, and the completion of conclavectl for bash, zsh and fish.
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { flagTables } from './flag-tables.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const share = path.join(root, 'dist', 'share');
/** Where each shell looks for what it loads by itself. */
const COMPLETION = {
  bash: 'bash-completion/completions/conclavectl',
  zsh: 'zsh/site-functions/_conclavectl',
  fish: 'fish/vendor_completions.d/conclavectl.fish',
};

const of = await flagTables();
const pages = {
  conclavectl: ctlPage(),
  'conclave-node': servicePage('conclave-node', 'a member of a Conclave cluster', {
    groups: of.FLAG_GROUPS.map(([title, flags]) => {
      return [title, flags.filter(({ support }) => support === 'built')];
    }).filter(([, flags]) => flags.length > 0),
    prefix: 'CONCLAVE_',
    about:
      'Runs a member of a replicated, etcd-compatible key-value store. Flags have the same names as in etcd. Each ' +
      'can also be set with a CONCLAVE_ or ETCD_ environment variable, or in the YAML file given by --config-file.',
  }),
  'conclave-gateway': servicePage('conclave-gateway', 'a stateless proxy for a Conclave cluster', {
    groups: [['', of.GATEWAY_FLAGS]],
    prefix: 'CONCLAVE_GATEWAY_',
    about:
      'Serves the same client APIs as a member and routes requests to the cluster. You can run any number of gateways. Flags take precedence over environment variables.',
  }),
  'conclave-discovery': servicePage(
    'conclave-discovery',
    'a discovery service for bootstrapping Conclave clusters',
    {
      groups: [['', of.DISCOVERY_FLAGS]],
      prefix: 'CONCLAVE_DISCOVERY_',
      about:
        'Issues tokens that new members use to find each other. Members do not contact it after bootstrap. Flags take precedence over environment variables.',
    },
  ),
};
for (const [name, text] of Object.entries(pages)) write(`man/man1/${name}.1`, text);
for (const [shell, file] of Object.entries(COMPLETION)) {
  write(file, `${of.completionScript(shell, 'conclavectl')}\n`);
}

function write(name, text) {
  const file = path.join(share, name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
}

/** Text as roff takes it: no dash becomes a hyphen, no line a command. */
function plain(text) {
  const escaped = text.replaceAll('\\', '\\e').replaceAll('-', '\\-').replaceAll('"', '\\(dq');
  return escaped.replace(/^(?=[.'])/gm, '\\&');
}

function page(name, summary, parts) {
  const head = `.TH ${name.toUpperCase()} 1 "" "Conclave ${of.CONCLAVE_VERSION}" "Conclave"`;
  // Left-aligned, because troff cannot justify a line that holds only a long variable name.
  return `${[head, '.ad l', '.SH NAME', `${plain(name)} \\- ${plain(summary)}`, ...parts.flat()].join('\n')}\n`;
}

/** A paragraph a line of the text that an empty line ends. */
function paragraphs(text) {
  return text.split('\n\n').flatMap((paragraph) => ['.PP', plain(paragraph)]);
}

function flag({ name, value, fallback, help, short }) {
  const head = `${short === undefined ? '' : `-${short}, `}--${name}`;
  const otherwise = fallback === '' ? '' : ` (default ${fallback})`;
  const argument = value === '' ? '' : ` \\fI${plain(value)}\\fR`;
  return ['.TP', `\\fB${plain(head)}\\fR${argument}`, plain(help + otherwise)];
}

function ctlPage() {
  const shown = of.COMMANDS.filter(({ hidden }) => !hidden);
  const command = ({ path: name, usage, summary, about, examples = [], flags = [] }) => [
    `.SS "${plain(name)}"`,
    `\\fBconclavectl ${plain(name)}\\fR ${plain(usage)}`.trimEnd(),
    ...['.PP', plain(`${summary}.`)],
    ...(about === undefined ? [] : paragraphs(about)),
    ...flags.flatMap(flag),
    ...(examples.length === 0 ? [] : ['.PP', '.nf', '.RS 4']),
    ...examples.map((line) => plain(`conclavectl ${line}`)),
    ...(examples.length === 0 ? [] : ['.RE', '.fi']),
  ];
  return page('conclavectl', 'the command-line client for Conclave and etcd', [
    ['.SH SYNOPSIS', '\\fBconclavectl\\fR \\fICOMMAND\\fR [\\fIFLAGS\\fR] [\\fIARGUMENTS\\fR]'],
    Object.entries(of.GROUPS).flatMap(([group, title]) => {
      const some = shown.filter((row) => row.group === group);
      return some.length === 0 ? [] : [`.SH "${title.toUpperCase()}"`, ...some.flatMap(command)];
    }),
    ['.SH "GLOBAL FLAGS"', 'These flags apply to every command that connects to a cluster.'],
    of.CONNECTION.flatMap(flag),
    ['.SH ENVIRONMENT', '.TP', '\\fBCONCLAVECTL_\\fIFLAG\\fR, \\fBETCDCTL_\\fIFLAG\\fR'],
    [plain('Sets a global flag that is not on the command line, for example ETCDCTL_ENDPOINTS.')],
    ['.TP', '\\fBNO_COLOR\\fR', 'Disables colored output.'],
    [
      '.SH "EXIT STATUS"',
      '0 success, 1 error, 2 invalid usage. Commands shared with etcdctl use its codes:',
    ],
    [
      '2 login failed, 3 invalid input, 4 unsupported output format, 5 watch canceled by the server, 128 invalid arguments.',
    ],
  ]);
}

function servicePage(name, summary, { groups, prefix, about }) {
  const row = ({ name: flagName, fallback, help, values }) => {
    const choice = values === undefined ? '' : ` One of ${values.join(', ')}.`;
    const otherwise = fallback === '' ? '' : ` Default: ${fallback}.`;
    const variable = prefix + flagName.toUpperCase().replaceAll('-', '_');
    const text = `${help}${choice}${otherwise} Variable: ${variable}.`;
    return ['.TP', `\\fB${plain(`--${flagName}`)}\\fR`, plain(text)];
  };
  return page(name, summary, [
    ['.SH SYNOPSIS', `\\fB${plain(name)}\\fR [\\fIFLAGS\\fR]`, '.SH DESCRIPTION', plain(about)],
    ['.SH FLAGS'],
    groups.flatMap(([title, flags]) => [
      ...(title === '' ? [] : [`.SS "${plain(title)}"`]),
      ...flags.flatMap(row),
    ]),
    ['.SH "SEE ALSO"', '\\fBconclavectl\\fR(1)'],
  ]);
}
