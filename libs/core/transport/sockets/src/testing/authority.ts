/** A test CA that signs and revokes certificates with the openssl command. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface Signed {
  readonly cert: string;
  readonly key: string;
}

export interface SignOptions {
  /** The subjectAltName in OpenSSL's syntax, or '' for none. */
  readonly names?: string;
  readonly days?: number;
  readonly usage?: string;
}

const KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'] as const;

export class TestAuthority {
  readonly cert: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'authority-'));
  readonly #key: string;
  #serial = 100;

  constructor(name = 'authority') {
    this.cert = this.file('ca.crt');
    this.#key = this.file('ca.key');
    const subject = ['-subj', `/CN=${name}`, '-days', '2'];
    openssl(['req', '-x509', ...KEY, ...subject, '-keyout', this.#key, '-out', this.cert]);
  }

  file(name: string): string {
    return join(this.#directory, name);
  }

  /**
   * By default, the certificate is valid for 127.0.0.1 and localhost, as a server and as a client.
   */
  sign(commonName: string, options: SignOptions = {}): Signed {
    const { names = 'IP:127.0.0.1,DNS:localhost', days = 2 } = options;
    const { usage = 'serverAuth,clientAuth' } = options;
    const at = this.file(String(++this.#serial));
    const alternative = names === '' ? '' : `subjectAltName=${names}\n`;
    writeFileSync(`${at}.ext`, `${alternative}extendedKeyUsage=${usage}\n`);
    const subject = commonName === '' ? '/O=nobody' : `/CN=${commonName}`;
    openssl(['req', ...KEY, '-subj', subject, '-keyout', `${at}.key`, '-out', `${at}.csr`]);
    openssl([
      'x509',
      '-req',
      '-in',
      `${at}.csr`,
      '-days',
      String(days),
      '-extfile',
      `${at}.ext`,
      '-CA',
      this.cert,
      '-CAkey',
      this.#key,
      '-set_serial',
      String(this.#serial),
      '-out',
      `${at}.crt`,
    ]);
    return { cert: `${at}.crt`, key: `${at}.key` };
  }

  /** Writes a revocation list with these certificates, and returns its path. Only a DER list has version 2. */
  revoke(certificates: readonly Signed[], form: 'PEM' | 'DER' = 'PEM'): string {
    const config = this.file('ca.cnf');
    const database = this.file('index.txt');
    writeFileSync(database, '');
    const numberFile = this.file('crlnumber');
    writeFileSync(numberFile, '01\n');
    const extension = form === 'DER' ? `crlnumber=${numberFile}\n` : '';
    writeFileSync(
      config,
      `[ca]\ndefault_ca=a\n[a]\ndatabase=${database}\ndefault_md=sha256\ndefault_crl_days=2\n${extension}`,
    );
    const own = ['-config', config, '-cert', this.cert, '-keyfile', this.#key];
    for (const { cert } of certificates) openssl(['ca', ...own, '-revoke', cert]);
    const list = this.file(`list.${form}`);
    openssl(['ca', ...own, '-gencrl', '-out', list]);
    if (form === 'DER') openssl(['crl', '-in', list, '-outform', 'DER', '-out', list]);
    return list;
  }
}

function openssl(args: readonly string[]): void {
  execFileSync('openssl', args, { stdio: 'pipe' });
}
