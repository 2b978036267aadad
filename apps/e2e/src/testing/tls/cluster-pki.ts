/** The CA and the certificates of a `TestCluster`, as `NAME.crt` and `NAME.key` in its directory. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CertificatePair, createCa, createCertificate, writePair } from '@conclave/certs';
import type { ClientTls } from '../process.js';

const DAYS = 2;
const subject = (commonName: string) => ({ commonName, organization: 'test' });

export class ClusterPki {
  readonly caFile: string;
  readonly #directory: string;
  #ca: CertificatePair | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    this.caFile = this.files('ca').certFile;
  }

  async createCa(): Promise<void> {
    this.#ca = await createCa(subject('authority'), DAYS);
    writePair(this.files('ca'), this.#ca);
  }

  /** Issues or replaces the client and server certificate of `name`. */
  async certify(name: string, ca = this.#ca, hosts = ['127.0.0.1']): Promise<void> {
    if (ca === undefined) throw new Error(`cannot certify ${name} without tls: 'per-process'`);
    const usage = { hosts, isServer: true, isClient: true, days: DAYS };
    writePair(this.files(name), await createCertificate({ subject: subject(name), ...usage }, ca));
  }

  files(name: string): { readonly certFile: string; readonly keyFile: string } {
    const file = (ending: string): string => join(this.#directory, `${name}.${ending}`);
    return { certFile: file('crt'), keyFile: file('key') };
  }

  /** Reads the current credentials of `name`. */
  credentials(name: string): Required<ClientTls> {
    const { certFile, keyFile } = this.files(name);
    return {
      ca: readFileSync(this.caFile),
      cert: readFileSync(certFile),
      key: readFileSync(keyFile),
    };
  }

  /** Returns the flags of a server that uses the same certificate for clients and peers. */
  serverFlags(name: string): string[] {
    const { certFile, keyFile } = this.files(name);
    return ['', 'peer-'].flatMap((side) => [
      `--${side}cert-file=${certFile}`,
      `--${side}key-file=${keyFile}`,
      `--${side}trusted-ca-file=${this.caFile}`,
    ]);
  }

  /** Returns the flags of a server that does not require client certificates, which a browser lacks. */
  openServerFlags(name: string): string[] {
    return this.serverFlags(name).filter((flag) => !flag.startsWith('--trusted-ca-file='));
  }

  /** Returns flags for etcdctl, conclavectl or curl. */
  clientFlags(name: string): string[] {
    const { certFile, keyFile } = this.files(name);
    return ['--cacert', this.caFile, '--cert', certFile, '--key', keyFile];
  }
}
