// Parses the command line and collects all usage errors.
import { readReportOptions } from './report/options.mjs';

export const USAGE = `Usage: npm run bench -- COMMAND [FLAGS]

Commands:
  put | get | txn | mix     Load --endpoints, or compare --compare with --with
  delete                    Write --keys, then delete each with a revision check
  watch                     Write one key --total times (50) for --clients watchers
  keepalive                 Renew one lease per client continuously
  local COMMAND             Start etcd and Conclave, and compare them with a command above
  life                      Add a member under --rate writes (1000), back up, restore and
                            restart; --only join|backup|restore|restart repeats one step
  range                     Read all --keys and measure the latency of concurrent gets
  sdk                       Compare the SDK with the etcd3 package
  idle                      Measure the CPU use of idle members
  start                     Measure the CPU time of starting a member
  self                      Measure the cost of this client against a null server
  report                    Compare with etcd and update docs/reference/benchmarks.md
  kubernetes                Measure the Kubernetes workload; see kubernetes --help
  soak                      Run three members under that workload with faults; see soak --help
  isolation                 Measure one client while another floods; see isolation --help
  backup                    Measure continuous backup and its restore; see backup --help

Flags for report:
  --peer FILE               Also measure this etcd, in addition to the one on PATH
  --against FILE            Compare with this conclave-node bundle, and write no docs
  --only ROW,ROW            Measure only these rows
  --rounds N                Rounds per row (5)
  --quick                   Run a short smoke test
  --json FILE               Also write the results to FILE
  --from FILE               Generate the page from saved results
  --docs DIR                Output directory (docs/reference)

Running servers:
  --endpoints A[,B...]      host:port or https://host:port (127.0.0.1:2379)
  --cacert, --cert, --key   TLS files
  --user NAME:PASSWORD      Authenticate and send the token with each call
  --compare A[,B...]        System A of a comparison
  --with A[,B...]           System B; rounds alternate, and ratios are A / B
  --pid, --pid-a, --pid-b   Processes whose CPU time is reported

Local servers:
  --members N               Members per cluster (1)
  --gateways N              Gateways in front of Conclave (0)
  --tls                     Use TLS with generated certificates
  --auth                    Enable authentication; with --against, only on the first system
  --trace-ratio F           Export telemetry and trace this fraction of requests
  --top                     Run conclavectl top against the first system
  --dir DIR                 Data directory (a temporary directory)
  --node-flags "..."        Additional flags for Conclave members
  --etcd-flags "..."        Additional flags for etcd
  --peer FILE               Use this etcd instead of the one on PATH
  --against FILE            Compare with this conclave-node bundle instead of etcd

Load:
  --clients N               Concurrent calls (1000)
  --conns N                 Connections (100)
  --total N                 Calls per round, instead of --seconds
  --seconds S               Length of a round (5; 2 for sdk)
  --warmup S                Unmeasured load before each round (1)
  --rounds N                Pairs of rounds in a comparison (5)
  --rate N                  Use an open loop with N calls per second
  --timeout-ms N            Client-side timeout of a call (10000)
  --deadline-ms N           Deadline to send to the server, as most clients do

Requests:
  --key-size N              Key size in bytes (8)
  --val-size N              Value size in bytes (256)
  --keys N                  Number of distinct keys (100000)
  --sequential              Use keys in order instead of at random
  --consistency l|s         Linearizable or serializable gets (l)
  --reads F                 Fraction of gets in mix (0.9)
  --no-fill                 Do not write all keys before get or mix
  --json                    Print JSON instead of text
`;

const COMMANDS = ['put', 'get', 'txn', 'mix', 'delete', 'watch', 'keepalive'];
const PARTS = ['join', 'backup', 'restore', 'restart'];
const NUMBERS = {
  members: { initial: 1, min: 1, max: 9 },
  gateways: { initial: 0, min: 0, max: 9 },
  clients: { initial: 1000, min: 1, max: 100_000 },
  conns: { initial: 100, min: 1, max: 10_000 },
  total: { initial: null, min: 1, max: 1e9 },
  seconds: { initial: 5, min: 0.1, max: 86_400, fraction: true },
  warmup: { initial: 1, min: 0, max: 3_600, fraction: true },
  rounds: { initial: 5, min: 1, max: 1_000 },
  rate: { initial: 0, min: 0, max: 10_000_000 },
  'timeout-ms': { initial: 10_000, min: 10, max: 3_600_000 },
  'deadline-ms': { initial: 0, min: 0, max: 99_999 },
  'key-size': { initial: 8, min: 1, max: 4_096 },
  'val-size': { initial: 256, min: 0, max: 1_048_576 },
  keys: { initial: 100_000, min: 1, max: 50_000_000 },
  reads: { initial: 0.9, min: 0, max: 1, fraction: true },
  'trace-ratio': { initial: null, min: 0, max: 1, fraction: true },
};
const LISTS = { endpoints: 'endpoints', compare: 'compare', with: 'with' };
const PIDS = { pid: 'pid', 'pid-a': 'pidA', 'pid-b': 'pidB' };
const TEXTS = {
  dir: 'dir',
  'node-flags': 'nodeFlags',
  'etcd-flags': 'etcdFlags',
  against: 'against',
  peer: 'peer',
  only: 'only',
  cacert: 'cacert',
  cert: 'cert',
  key: 'key',
  user: 'user',
};
const SWITCHES = {
  sequential: 'sequential',
  json: 'json',
  'no-fill': 'noFill',
  tls: 'tls',
  auth: 'auth',
  top: 'top',
};

/** Default round length for `sdk`, which runs many rounds. */
const SDK_SECONDS = 2;
/** Default value size for `range`, which gives a response of 98 MiB. */
const RANGE_VALUE_BYTES = 1_000;
/** Commands that start their own servers, and the `local` flags that each accepts. */
const OWN_SYSTEMS = {
  life: ['dir'],
  range: ['dir', 'peer', 'node-flags', 'etcd-flags', 'against', 'gateways', 'tls'],
  sdk: ['dir', 'peer', 'node-flags', 'etcd-flags'],
  idle: ['dir', 'peer', 'against', 'node-flags', 'etcd-flags'],
  start: ['dir', 'peer'],
};
const SDK_FLAGS = [...OWN_SYSTEMS.sdk, 'clients', 'seconds', 'warmup', 'rounds', 'json'];
/** String flags that also apply to servers that are already running. */
const REMOTE = ['only', 'cacert', 'cert', 'key', 'user'];

const camel = (name) => name.replace(/-(\w)/g, (_, letter) => letter.toUpperCase());

/** Returns `{options}` or `{errors}`. */
export function readOptions(args) {
  if (['kubernetes', 'soak', 'isolation', 'backup'].includes(args[0])) {
    return { options: { command: args[0], args: args.slice(1) } };
  }
  if (args[0] === 'report') return readReportOptions(args.slice(1), readOptions(['put']).options);
  const errors = [];
  const options = { help: false, consistency: 'l', endpoints: null, compare: null, with: null };
  for (const [name, { initial }] of Object.entries(NUMBERS)) options[camel(name)] = initial;
  for (const name of Object.values(PIDS)) options[name] = [];
  for (const name of Object.values(TEXTS)) options[name] = '';
  for (const name of Object.values(SWITCHES)) options[name] = false;
  const words = [];
  const given = new Set();
  for (let i = 0; i < args.length; i++) {
    if (!args[i].startsWith('-')) {
      words.push(args[i]);
      continue;
    }
    const [, name, inline] = /^--?([^=]*)(?:=([\s\S]*))?$/.exec(args[i]);
    given.add(name);
    if (name === 'help' || name === 'h') options.help = true;
    else if (SWITCHES[name] !== undefined) options[SWITCHES[name]] = inline !== 'false';
    else {
      const value = inline ?? args[++i];
      if (value === undefined) errors.push(`--${name} needs a value`);
      else readValue(name, value, options, errors);
    }
  }
  readCommand(words, options, errors);
  checkTogether(options, given, errors);
  options.user = userOf(options.user);
  return errors.length > 0 && !options.help ? { errors } : { options };
}

function userOf(text) {
  const at = text.indexOf(':');
  return text === '' ? null : { name: text.slice(0, at), password: text.slice(at + 1) };
}

function readValue(name, value, options, errors) {
  const range = NUMBERS[name];
  if (range !== undefined) {
    const number = Number(value);
    const whole = range.fraction === true || Number.isInteger(number);
    if (value.trim() === '' || !(number >= range.min && number <= range.max) || !whole) {
      errors.push(`--${name} must be a number from ${range.min} to ${range.max}, got ${value}`);
    } else options[camel(name)] = number;
  } else if (LISTS[name] !== undefined) {
    options[LISTS[name]] = value.split(',').map((text) => readEndpoint(text, errors));
  } else if (PIDS[name] !== undefined) {
    const pids = value.split(',').map(Number);
    if (!pids.every((pid) => Number.isInteger(pid) && pid > 0)) errors.push(`--${name}: ${value}`);
    options[PIDS[name]] = pids;
  } else if (TEXTS[name] !== undefined) options[TEXTS[name]] = value;
  else if (name === 'consistency') {
    if (value !== 'l' && value !== 's') errors.push(`--consistency must be l or s, got ${value}`);
    options.consistency = value;
  } else errors.push(`unknown flag --${name}`);
}

function readEndpoint(text, errors) {
  const match = /^(?:http(s?):\/\/)?(\[[0-9a-f:]+\]|[^:/[\]]+):(\d{1,5})\/?$/i.exec(text);
  if (match === null) {
    errors.push(`an endpoint must be host:port, got ${text}`);
    return null;
  }
  const host = match[2].replace(/^\[|\]$/g, '');
  const isTls = match[1] === 's';
  return { host: host === 'localhost' ? '127.0.0.1' : host, port: Number(match[3]), isTls };
}

function readCommand(words, options, errors) {
  options.local = words[0] === 'local';
  if (options.local) words.shift();
  options.command = words.shift();
  if (words.length > 0) errors.push(`unexpected ${words.join(' ')}`);
  if (['self', ...Object.keys(OWN_SYSTEMS)].includes(options.command) && !options.local) return;
  if (!COMMANDS.includes(options.command)) {
    errors.push(
      `the command must be one of ${COMMANDS.join(', ')}, got ${options.command ?? 'nothing'}`,
    );
  }
}

function checkSdk(options, given, errors) {
  if (!given.has('clients')) options.clients = null;
  if (!given.has('seconds')) options.seconds = SDK_SECONDS;
  const others = [...given].filter((name) => !SDK_FLAGS.includes(name));
  for (const name of others) errors.push(`--${name} does not apply to sdk`);
}

function checkTogether(options, given, errors) {
  if (options.command === 'sdk') {
    checkSdk(options, given, errors);
    return;
  }
  if (options.command === 'range' && !given.has('val-size')) options.valSize = RANGE_VALUE_BYTES;
  if (options.keys > 10 ** options.keySize) {
    errors.push(`--keys ${options.keys} do not fit into --key-size ${options.keySize} digits`);
  }
  if ((options.compare === null) !== (options.with === null)) {
    errors.push('--compare and --with must be used together');
  }
  if (options.compare !== null && options.endpoints !== null) {
    errors.push('use either --endpoints or --compare and --with');
  }
  if (options.local && (options.compare ?? options.endpoints) !== null) {
    errors.push(
      'local starts its own servers and does not accept --endpoints, --compare or --with',
    );
  }
  const onlyLocal = [
    'members',
    'gateways',
    'tls',
    'auth',
    'top',
    'trace-ratio',
    ...Object.keys(TEXTS),
  ];
  for (const name of onlyLocal) {
    if (REMOTE.includes(name)) continue;
    const isOwn = options.local || OWN_SYSTEMS[options.command]?.includes(name);
    if (!isOwn && given.has(name)) errors.push(`--${name} requires local`);
  }
  if (given.has('only') && options.command !== 'life')
    errors.push('--only requires life or report');
  if (given.has('only') && !PARTS.includes(options.only)) {
    errors.push(`--only must be one of ${PARTS.join(', ')}, got ${options.only}`);
  }
  if (options.user !== '' && !options.user.includes(':')) {
    errors.push('--user must be name:password');
  }
  if (given.has('total') && given.has('seconds')) errors.push('use either --total or --seconds');
}
