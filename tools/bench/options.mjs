// Parses the command line and collects all usage errors.
import { readReportOptions } from './report/options.mjs';

export const USAGE = `usage: npm run bench -- <verb> [flags]

verbs
  put | get | txn | mix     drive --endpoints, or compare --compare with --with
  delete                    the same: --keys are written, then each is deleted by a transaction
                            that compares its revision, as kube-apiserver does it
  watch                     the same: --clients watchers of one key on --conns streams; the key is
                            written --total times (50); rate and CPU are of events that arrive
  keepalive                 the same: each client has a lease and a stream, and renews it on and on
  local VERB                start a real etcd and Conclave on free ports, compare them, stop them
  life                      three members with --keys: a member joins under load, backup, restore,
                            restart against etcd (--rate of writes, 1000 by default)
                            --only join|backup|restore|restart: that part alone, --rounds times
  range                     one range of all --keys, with values, keys only, counted: what it
                            costs ours and a real etcd, and how long single gets wait meanwhile
  sdk                       puts from one Node process by client libraries, ours and npm's etcd3, at
                            a real etcd and Conclave; 1, 100 and 1,000 under way, or --clients
  idle                      CPU of a member of three at rest, etcd's and ours, --rounds of --seconds
  start                     CPU of a start until the member serves, etcd's and ours in turn
  self                      what this tool itself can do, against a server that does nothing; and
                            what Node takes to read and write --conns sockets, a call on each
  report                    compare with etcd and update docs/reference/benchmarks.md
                            --peer FILE: another etcd beside that in PATH
                            --only ROW,ROW: these anew, the others as they were; --quick: for tests
                            --json FILE: the results there, too; --from FILE: write, measure nothing
                            --docs DIR: another folder than docs/reference; --dir as below

systems
  --endpoints a[,b..]       host:port, or https://host:port; connections are
                            spread over them                                (127.0.0.1:2379)
  --cacert, --cert, --key   files for https endpoints
  --user name:password      log in, and send the token with each call
  --compare a[,b..]         system A of a comparison, and
  --with a[,b..]            system B: rounds A B A B .., ratio A / B
  --pid, --pid-a, --pid-b   process ids whose CPU seconds are told
  --members 1|3             local: members of both clusters                 (1)
  --gateways N              local: gateways before our members              (0)
  --tls                     local: both speak TLS, with certificates made for it
  --auth                    local: both have users, and clients send a token;
                            with --against: ours alone
  --dir DIR                 local: where both keep their data               (temporary directory)
  --node-flags "..."        local: more flags for our members
  --etcd-flags "..."        local: more flags for etcd
  --peer FILE               local, range, sdk, idle, start: this etcd, not the one in PATH
  --against FILE            local: compare with this conclave-node bundle, not with etcd
  --trace-ratio F           local: our members send telemetry and trace this part of requests

load
  --clients N               calls under way at a time                       (1000)
  --conns N                 connections                                     (100)
  --total N                 calls per round, or
  --seconds S               length of a round                               (5, sdk 2)
  --warmup S                load before each round, not measured            (1)
  --rounds N                pairs of rounds of a comparison                 (5)
  --rate N                  open loop: calls per second, whatever comes back
  --timeout-ms N            a call is given up after                        (10000)
  --deadline-ms N           calls tell the server a deadline, as most clients do

requests
  --key-size N              bytes of a key, decimal digits                  (8)
  --val-size N              bytes of a value, random                        (256)
  --keys N                  number of different keys                        (100000)
  --sequential              keys in order, not at random
  --consistency l|s         get: linearizable or serializable               (l)
  --reads F                 mix: part of gets                               (0.9)
  --no-fill                 get, mix: do not write all keys first

  --json                    one JSON object instead of text
`;

const VERBS = ['put', 'get', 'txn', 'mix', 'delete', 'watch', 'keepalive'];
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
  if (args[0] === 'report') return readReportOptions(args.slice(1), readOptions(['put']).options);
  const faults = [];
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
      if (value === undefined) faults.push(`--${name} needs a value`);
      else readValue(name, value, options, faults);
    }
  }
  readVerb(words, options, faults);
  checkTogether(options, given, faults);
  options.user = userOf(options.user);
  return faults.length > 0 && !options.help ? { faults } : { options };
}

function userOf(text) {
  const at = text.indexOf(':');
  return text === '' ? null : { name: text.slice(0, at), password: text.slice(at + 1) };
}

function readValue(name, value, options, faults) {
  const range = NUMBERS[name];
  if (range !== undefined) {
    const number = Number(value);
    const whole = range.fraction === true || Number.isInteger(number);
    if (value.trim() === '' || !(number >= range.min && number <= range.max) || !whole) {
      faults.push(`--${name} is a number from ${range.min} to ${range.max}, not ${value}`);
    } else options[camel(name)] = number;
  } else if (LISTS[name] !== undefined) {
    options[LISTS[name]] = value.split(',').map((text) => readEndpoint(text, faults));
  } else if (PIDS[name] !== undefined) {
    const pids = value.split(',').map(Number);
    if (!pids.every((pid) => Number.isInteger(pid) && pid > 0)) faults.push(`--${name}: ${value}`);
    options[PIDS[name]] = pids;
  } else if (TEXTS[name] !== undefined) options[TEXTS[name]] = value;
  else if (name === 'consistency') {
    if (value !== 'l' && value !== 's') faults.push(`--consistency is l or s, not ${value}`);
    options.consistency = value;
  } else faults.push(`unknown flag --${name}`);
}

function readEndpoint(text, faults) {
  const match = /^(?:http(s?):\/\/)?(\[[0-9a-f:]+\]|[^:/[\]]+):(\d{1,5})\/?$/i.exec(text);
  if (match === null) {
    faults.push(`an endpoint is host:port, not ${text}`);
    return null;
  }
  const host = match[2].replace(/^\[|\]$/g, '');
  const isTls = match[1] === 's';
  return { host: host === 'localhost' ? '127.0.0.1' : host, port: Number(match[3]), isTls };
}

function readVerb(words, options, faults) {
  options.local = words[0] === 'local';
  if (options.local) words.shift();
  options.verb = words.shift();
  if (words.length > 0) faults.push(`unexpected ${words.join(' ')}`);
  if (['self', ...Object.keys(OWN_SYSTEMS)].includes(options.verb) && !options.local) return;
  if (!VERBS.includes(options.verb)) {
    faults.push(`the verb is one of ${VERBS.join(', ')}, not ${options.verb ?? 'nothing'}`);
  }
}

function checkSdk(options, given, faults) {
  if (!given.has('clients')) options.clients = null;
  if (!given.has('seconds')) options.seconds = SDK_SECONDS;
  const others = [...given].filter((name) => !SDK_FLAGS.includes(name));
  for (const name of others) faults.push(`--${name} is not for sdk`);
}

function checkTogether(options, given, faults) {
  if (options.verb === 'sdk') {
    checkSdk(options, given, faults);
    return;
  }
  if (options.verb === 'range' && !given.has('val-size')) options.valSize = RANGE_VALUE_BYTES;
  if (options.keys > 10 ** options.keySize) {
    faults.push(`--keys ${options.keys} do not fit into --key-size ${options.keySize} digits`);
  }
  if ((options.compare === null) !== (options.with === null)) {
    faults.push('--compare and --with belong together');
  }
  if (options.compare !== null && options.endpoints !== null) {
    faults.push('either --endpoints or --compare and --with');
  }
  if (options.local && (options.compare ?? options.endpoints) !== null) {
    faults.push('local starts its own systems: no --endpoints, --compare or --with');
  }
  const onlyLocal = ['members', 'gateways', 'tls', 'auth', 'trace-ratio', ...Object.keys(TEXTS)];
  for (const name of onlyLocal) {
    if (REMOTE.includes(name)) continue;
    const isOwn = options.local || OWN_SYSTEMS[options.verb]?.includes(name);
    if (!isOwn && given.has(name)) faults.push(`--${name} is for local`);
  }
  if (given.has('only') && options.verb !== 'life') faults.push('--only is for life');
  if (given.has('only') && !PARTS.includes(options.only)) {
    faults.push(`--only is one of ${PARTS.join(', ')}, not ${options.only}`);
  }
  if (options.user !== '' && !options.user.includes(':')) {
    faults.push('--user is name:password');
  }
  if (given.has('total') && given.has('seconds')) faults.push('either --total or --seconds');
}
