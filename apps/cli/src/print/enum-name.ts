import { ENUM_SHAPES } from '@conclave/wire';

/** Returns the name of an enum value as Go prints it, or the number if it has no name. */
export function enumName(typeName: string, value: number): string {
  const values = ENUM_SHAPES.find((shape) => shape.typeName === typeName)?.values ?? {};
  return Object.keys(values).find((name) => values[name] === value) ?? String(value);
}
