/** Form controls that pass their new value, instead of an event, to `onChange`. */
import type { VNode } from 'preact';

export interface SelectProps<T extends string> {
  readonly value: T;
  readonly options: readonly (readonly [value: T, text: string])[];
  readonly onChange: (value: T) => void;
  /** The accessible name. Required unless the control is inside a `<label>`. */
  readonly label?: string;
}

export function Select<T extends string>({
  value,
  options,
  onChange,
  label,
}: SelectProps<T>): VNode {
  return (
    <select
      aria-label={label}
      value={value}
      onChange={({ currentTarget }) => onChange(currentTarget.value as T)}
    >
      {options.map(([option, text]) => (
        <option key={option} value={option}>
          {text}
        </option>
      ))}
    </select>
  );
}

interface CheckboxProps {
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
  readonly disabled?: boolean;
  readonly children: string;
}

export function Checkbox({ onChange, children, ...rest }: CheckboxProps): VNode {
  return (
    <label class="check">
      <input
        type="checkbox"
        {...rest}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />
      {children}
    </label>
  );
}
