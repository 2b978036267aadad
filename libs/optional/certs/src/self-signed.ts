import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Probe, SelfSignedSpec } from '@conclave/base';
import { readSettingFile } from '@conclave/sockets';
import { makeDirectoryDurablySync } from '@conclave/storage/files';
import { createCertificate } from './certificate.js';
import { readCertificate, writePair } from './pair-files.js';

/**
 * Generates the certificates for `--auto-tls` and `--peer-auto-tls`, in the same paths as etcd.
 *
 * Keeps a certificate that has not expired, because clients may have pinned it.
 */
export async function makeSelfSigned(
  certificates: readonly SelfSignedSpec[],
  probe: Probe,
): Promise<void> {
  for (const spec of certificates) {
    if (isValid(spec)) continue;
    const generated = await createCertificate(
      {
        subject: { commonName: '', organization: 'conclave' },
        hosts: [...new Set(spec.urls.flatMap(hostOf))],
        isServer: true,
        isClient: true,
        days: spec.years * 365,
      },
      null,
    );
    makeDirectoryDurablySync(dirname(spec.certFile), 0o700);
    writePair(spec, generated);
    const { validTo } = readCertificate(generated.certificate);
    probe.log('warn', 'automatically generate certificates', {
      'cert-file': spec.certFile,
      'certificate-validity-bound-not-after': validTo.toISOString(),
    });
  }
}

function isValid({ certFile, keyFile }: SelfSignedSpec): boolean {
  if (!existsSync(certFile) || !existsSync(keyFile)) return false;
  return readCertificate(readSettingFile(certFile).toString()).validTo.getTime() > Date.now();
}

function hostOf(url: string): string[] {
  if (!URL.canParse(url) || url.startsWith('unix')) return ['localhost'];
  return [new URL(url).hostname.replace(/^\[|\]$/g, '')];
}
