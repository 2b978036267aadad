/** The two fields of a new password. A typing error in a hidden text would lock its user out. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Field } from '../components/controls.js';

/** Returns the password, which is empty until both fields match, and the fields. */
export function useNewPassword(label: string): [password: string, fields: VNode] {
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const fields = (
    <>
      <Field label={label} isSecret value={password} onInput={setPassword} />
      <Field label="Confirm password" isSecret value={repeated} onInput={setRepeated} />
      {repeated !== '' && repeated !== password && <p class="fault">The passwords do not match.</p>}
    </>
  );
  return [password === repeated ? password : '', fields];
}
