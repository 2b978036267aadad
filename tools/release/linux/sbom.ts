/** The software bill of materials of an archive, in CycloneDX 1.6 format. */
import { formatJson, readJson } from '../../workspace/files.js';
import type { Manifest } from '../../workspace/packages.js';

export interface Component {
  readonly name: string;
  readonly version: string | undefined;
  /** An SPDX expression. */
  readonly license: string | undefined;
  readonly purl: string;
  /** The checksum of the downloaded package. */
  readonly sha256?: string;
}

export function npmComponent(folder: string): Component & { readonly version: string } {
  const { name, version, license } = readJson<Manifest>(folder, 'package.json');
  return { name, version, license, purl: `pkg:npm/${name.replace('@', '%40')}@${version}` };
}

/** The document has no timestamp or serial number, so that it is reproducible. */
export function billOfMaterials(subject: Component, components: readonly Component[]): string {
  const byPurl = new Map(components.map((component) => [component.purl, component]));
  return formatJson({
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: entry('application', subject) },
    components: [...byPurl.keys()].sort().map((purl) => entry('library', byPurl.get(purl)!)),
  });
}

function entry(type: string, { name, version, license, purl, sha256 }: Component): object {
  return {
    type,
    name,
    version,
    purl,
    licenses: license === undefined ? undefined : [{ expression: license }],
    hashes: sha256 === undefined ? undefined : [{ alg: 'SHA-256', content: sha256 }],
  };
}
