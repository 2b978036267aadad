/** What who looks may not change, so that pages do not offer it. It is the cluster that refuses. */
import { type ComponentChildren, type VNode, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { useAsked } from '../asked.js';
import { session } from '../session.js';
import { askOwn } from './ask-access.js';
import type { Selection } from './range-words.js';
import { type AccessState, whyNotWrite } from './rights.js';

/** Null: not known, or everything is allowed. */
const Own = createContext<AccessState | null>(null);

export function OwnRights({ children }: { readonly children: ComponentChildren }): VNode {
  const { value: now } = session;
  const me = now.type === 'open' && !now.isAdmin ? now.user : '';
  const { value } = useAsked(async (client) => (me === '' ? null : askOwn(client, me)), [me]);
  return <Own.Provider value={value}>{children}</Own.Provider>;
}

/** For a button that changes keys of `range`. */
export function useWriteButton(range: Selection): { disabled: boolean; title?: string } {
  const own = useContext(Own);
  const why = own === null ? null : whyNotWrite(own, own.users[0]?.name ?? '', range);
  return why === null
    ? { disabled: false }
    : { disabled: true, title: `Permission denied: ${why}` };
}
