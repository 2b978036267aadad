/** Shared by the dialogs that act on a key prefix. */
import { escapeBytes } from '@conclave/base';
import { paramToKey } from '../../key-param.js';

export interface FolderDialogProps {
  /** The prefix, encoded as a URL parameter. Empty for all keys. */
  readonly at: string;
  readonly onClose: () => void;
}

/** Returns `with prefix app/`, or `in the cluster` for the empty prefix. */
export function describePrefix(at: string): string {
  return at === '' ? 'in the cluster' : `with prefix ${escapeBytes(paramToKey(at))}`;
}
