/** A prefix or key as members count them, and the way to it unless the text is not quite the key. */
import type { VNode } from 'preact';
import { encodeUtf8, shownText } from '@conclave/base';
import { keyToParam } from '../key-param.js';
import { parentFolder, routeHref } from '../route.js';

export function PrefixLink({ of }: { readonly of: string }): VNode {
  const name = <code>{of === '' ? '(no prefix)' : shownText(of)}</code>;
  if (/[\\\ufffd]/.test(of)) return <code>{of}</code>;
  const param = keyToParam(encodeUtf8(of));
  const at = parentFolder(param);
  return <a href={routeHref('keys', at === param ? { at } : { at, key: param })}>{name}</a>;
}
