/**
 * Disables buttons for changes that the user may not make. This is only a convenience: the cluster
 * enforces permissions.
 */
import { type RenderableProps, type VNode, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { useQuery } from '../query.js';
import { session } from '../login-session.js';
import { type AccessState, type KeySelection, writeDenialReason } from './permissions.js';
import { fetchOwnAccess } from './requests.js';

/** Null if the permissions are unknown or unrestricted. */
const OwnAccessContext = createContext<AccessState | null>(null);

export function OwnPermissionsProvider({ children }: RenderableProps<object>): VNode {
  const { value: now } = session;
  const me = now.type === 'open' && !now.isAdmin ? now.user : '';
  const { value } = useQuery(
    async (client) => (me === '' ? null : fetchOwnAccess(client, me)),
    [me],
  );
  return <OwnAccessContext.Provider value={value}>{children}</OwnAccessContext.Provider>;
}

/** Returns the attributes for a button that modifies keys in `range`. */
export function useWriteButton(range: KeySelection): { disabled: boolean; title?: string } {
  const own = useContext(OwnAccessContext);
  const why = own === null ? null : writeDenialReason(own, own.users[0]?.name ?? '', range);
  return why === null
    ? { disabled: false }
    : { disabled: true, title: `Permission denied: ${why}` };
}
