/** The editor shows every line ending alike, so this control shows which one will be saved. */
import type { VNode } from 'preact';
import { Checkbox } from '../../components/controls.js';
import type { DraftForm } from './draft.js';

interface LineEndChoiceProps {
  readonly form: DraftForm;
  readonly onChange: (form: DraftForm) => void;
}

export function LineEndChoice({ form, onChange }: LineEndChoiceProps): VNode | null {
  if (!form.offersCrlf) return null;
  return (
    <Checkbox
      checked={form.lineEnd === '\r\n'}
      onChange={(isCrlf) => onChange({ ...form, lineEnd: isCrlf ? '\r\n' : '\n' })}
    >
      Save with Windows line endings (CRLF)
    </Checkbox>
  );
}
