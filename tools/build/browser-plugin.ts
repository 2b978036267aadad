/**
 * An esbuild plugin for browser bundles. It replaces each `platform.ts` with `platform-browser.ts`, and the
 * generated message codecs with their compact versions.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { OnResolveArgs, Plugin } from 'esbuild';

/** Only members exchange snapshot frames, so a client can reject one without decoding it. */
const NO_SNAPSHOT_FRAMES = ['Begin', 'Chunk', 'End', 'Ack'].reduce(
  (text, name) => `${text} export { read as readSnapshot${name}, put as putSnapshot${name} };`,
  `const read = (reader) => reader.fail('unexpected snapshot frame');
   const put = () => { throw new Error('a client sends no snapshot frames'); };`,
);

export const BROWSER_PLUGIN: Plugin = {
  name: 'for-browsers',
  setup({ onLoad, onResolve }) {
    onLoad({ filter: /link[/\\]snapshot-codec\.ts$/ }, () => ({ contents: NO_SNAPSHOT_FRAMES }));
    const file = ({ resolveDir, path: target }: OnResolveArgs): string =>
      path.resolve(resolveDir, target);
    onResolve({ filter: /\/platform\.js$/ }, (args) =>
      // A library may have a file of that name too.
      args.importer.endsWith('.js') ? null : { path: file(args).replace(/\.js$/, '-browser.ts') },
    );
    onResolve({ filter: /^\./ }, (args) => {
      // Other importers are server code that needs the full codecs, and tree shaking removes them.
      if (!/wire\/src\/generated\/(index|services)\.ts$/.test(args.importer)) return null;
      const compact = file(args).replace(/\/generated\/([\w-]+)\.js$/, '/generated/compact-$1.ts');
      return fs.existsSync(compact) ? { path: compact } : null;
    });
  },
};
