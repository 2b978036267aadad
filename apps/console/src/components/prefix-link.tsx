/**
 * Links to a prefix or key from usage statistics. Text with escapes or replacement characters gets
 * no link, because it does not identify the key exactly.
 */
import type { VNode } from 'preact';
import { encodeUtf8, escapeText } from '@conclave/base';
import { keyToParam } from '../key-param.js';
import { parentFolder, routeHref } from '../route.js';

export function PrefixLink({ of }: { readonly of: string }): VNode {
  const name = <code>{of === '' ? '(no prefix)' : escapeText(of)}</code>;
  if (/[\\\ufffd]/.test(of)) return <code>{of}</code>;
  const param = keyToParam(encodeUtf8(of));
  const at = parentFolder(param);
  return <a href={routeHref('keys', at === param ? { at } : { at, key: param })}>{name}</a>;
}
