/**
 * Compares the key subcommands of conclavectl with etcdctl: output in every format, and exit codes.
 * `NEWEST` marks features that etcdctl 3.4 lacks.
 */
import { sampledEach } from '@conclave/testkit/exhaustive';
import { CtlPair, type StoreKind, normalizeResult } from '../testing/etcd/ctl-pair.js';
import type { CommandResult } from '../testing/process.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

const isNewest = PEER_ETCD.minor >= 7;
const FORMS = ['simple', 'json', 'fields'];

const againstEach = sampledEach<StoreKind>(describe, ['member'], ['etcd']);

againstEach('against two servers of kind %s', (kind) => {
  let pair: CtlPair;

  beforeAll(async () => {
    pair = await CtlPair.start(kind);
  });
  afterAll(() => pair?.stop());

  /**
   * `line` holds space-separated arguments, in which `''` is an empty argument. A leading
   * `etcdctl` selects compatibility mode.
   */
  async function same(
    line: string,
    input = '',
    env: Record<string, string> = {},
  ): Promise<CommandResult> {
    const args = line.split(' ').map((word) => (word === "''" ? '' : word));
    const [theirs, own] = await pair.both(
      (side) => (side === 0 && args[0] === 'etcdctl' ? args.slice(1) : args),
      input,
      env,
    );
    expect({ line, input, ...normalizeResult(own) }).toEqual({
      line,
      input,
      ...normalizeResult(theirs),
    });
    return own;
  }

  async function all(lines: string): Promise<void> {
    for (const line of lines.trim().split('\n')) {
      const [, mark, words = ''] = /^\s*(NEWEST )?(.*)$/.exec(line) ?? [];
      if (mark === undefined || isNewest) await same(words);
    }
  }

  test('put, get and del print what etcdctl prints, in every format', async () => {
    for (const form of FORMS) {
      await all(`
        put a 1 -w ${form}
        put a 2 --prev-kv -w ${form}
        put ab <&>"\\ -w ${form}
        put b ä€ -w ${form}
        get a -w ${form}
        get none -w ${form}
        get a --hex -w ${form}
        get '' --prefix -w ${form}
        get a --prefix --limit 1 -w ${form}
        get a b -w ${form}
        get a --from-key --keys-only -w ${form}
        del a --prev-kv -w ${form}
        etcdctl del '' --prefix --prev-kv -w ${form}
        del none -w ${form}`);
    }
    await all(`
      put a 1
      get a -w table
      get a -w none`);
  });

  test('protobuf output from the same server is identical', async () => {
    await same('put p/a 1');
    const env = { ETCDCTL_ENDPOINTS: pair.endpoints[1] };
    const reads = 'get p/ --prefix\nget none\nlease timetolive 12\nlease list\ntxn';
    for (const line of reads.split('\n')) {
      const words = [...line.split(' '), '-w', 'protobuf'];
      const [theirs, own] = await pair.both(words, '\n\nget p/a\n\n', env);
      expect([line, own.code, own.stdout]).toEqual([line, theirs.code, theirs.stdout]);
    }
  });

  test('get supports every flag', async () => {
    for (const key of ['c', 'a', 'b', 'd', 'a']) await same(`put f/${key} of-${key}`);
    await all(`
      get f/ --prefix --order DESCEND
      get f/ --prefix --order descend --sort-by modify
      get f/ --prefix --sort-by CREATE --order ASCEND --limit 2
      get f/ --prefix --sort-by VERSION --order ASCEND
      get f/ --prefix --sort-by VALUE --order DESCEND
      get f/ --prefix --sort-by KEY --order ASCEND --limit 1 -w json
      get f/ --prefix --print-value-only
      get --consistency s f/a
      get --consistency=l f/a -wjson
      get f/ --prefix --rev 3
      get f/ --prefix --rev -5 --limit 0x2
      NEWEST get f/ --prefix --count-only -w fields
      NEWEST get f/ --prefix --min-mod-rev 8 --max-mod-rev 9
      NEWEST get f/ --prefix --min-create-rev 2 --max-create-rev 100000
      NEWEST get f/ --prefix --keys-only --count-only
      NEWEST get f/ --prefix --count-only
      NEWEST get f/ --prefix --min-mod-rev 5 --max-mod-rev 2
      NEWEST get f/ --prefix --min-create-rev 5 --max-create-rev 2
      get f/a --print-value-only -w json`);
    if (isNewest) await same('get f/ --prefix --stream -w json');
    for (const hex of ['1', 'T', 'false']) await same('get f/a', '', { ETCDCTL_HEX: hex });
  });

  test('put reads a value from stdin, byte for byte', async () => {
    await same('put in', 'two\nlines\n');
    await same('get in');
    await same('put in', '\u0000 \u0007\n');
    await same('get in -w fields');
    await same('put in');
    await all(`
      put -- -k -v
      get -- -k
      put in --ignore-value --prev-kv
      put in x --ignore-lease
      put none --ignore-value
      put in x --lease 123
      put in ''`);
  });

  test('invalid commands fail with the same messages and exit codes', async () => {
    await all(`
      get
      get ''
      get a --bogus
      get a -x
      get a --limit
      get a --limit x
      get a --limit 99999999999999999999
      get a --prefix=perhaps
      get a --order up
      get a --sort-by size
      get a --consistency z
      get a --prefix --from-key
      get a b --prefix
      get a --rev 1000000
      get a --command-timeout never
      put
      put a b --ignore-value
      put a b --lease xyz
      put a b --lease 0x12
      put a b --lease fffffffffffffffff
      put '' x
      del
      del a b c
      del a --prefix --from-key
      del a b --prefix
      txn x
      watch
      watch a b --prefix
      watch a --
      watch --`);
    await same('watch a', '', { ETCDCTL_WATCH_KEY: 'b' });
    await same('watch', '', { ETCDCTL_WATCH_RANGE_END: 'b' });
  });

  test('txn reads conditions and requests as etcdctl does', async () => {
    await same('put t 1');
    const parts = [
      'mod("t") > "0"\n\nput t 2\nget t\n\nput t 3\n\n',
      'val("t") = "2"\nver("t") = "2"\n\nput "a b" "c\\nd"\nget "a b"\ndel t --prev-kv\n\n\n',
      'create("t") != "0"\n\n\nget t\nget --prefix a\n\n',
      'c("t") = "0"\nm("t") < "1"\nversion("t") = "0"\n\n\nput t 1 --prev-kv\n\n',
      'value("\\x74") = "1"\n\nput x "\\u00e4\\t\\101"\nget x\n\n\n',
      '  mod( "t") > "0"  \n\nget t\n\n\n',
      'val(`t`) = `1`\n\nget t --order DESCEND --limit 1\np y z\nd none\n\n\n',
      '\n\n\n',
    ];
    for (const form of FORMS) for (const part of parts) await same(`txn -w ${form}`, part);
    await same('txn -w table', parts[0]);
    await same('txn -i', parts[0]);
    // etcdctl 3.4 does not support single quotes.
    if (isNewest) await same('txn', "\nput 'q q' 'x\"y'\nget 'q q'\n\n\n");
    const wrong = [
      '',
      'x\n',
      'x(\n',
      'mod("a" > "0"\n',
      'mod(a) > "0"\n',
      'foo("a") > "0"\n',
      'mod("a") > "x"\n',
      'mod("a") > 0\n',
      'mod("a")> "0"\n',
      'mod("a") >"0"\n',
      'mod("a\n',
      '\nput\n',
      '\nput a\n',
      '\nfoo a b\n',
      '\nget a --bogus\n',
      '\nget a -w json\n',
      '\nget a b --prefix\n',
      '\nput a b --lease x\n',
      '\nput a b\n\nput a c',
      '\nget a\n',
      '\nput a b\nput a c\n\n\n',
      '\nput "\\q" b\n\n\n',
      '\nget --prefix ""\n',
      '\nget a --order up\n\n\n',
      '\nput a b --ignore-value\n\n\n',
      '\n\n',
    ];
    for (const input of wrong) await same('txn', input);
  });
});
