/** Declares metrics. As in Prometheus, the unit is the suffix of the name. */
import { assertLt } from '../assert.js';

export type MetricType = 'counter' | 'gauge' | 'histogram';

export interface MetricSpec<Name extends string = string, Type extends MetricType = MetricType> {
  readonly name: Name;
  readonly type: Type;
  readonly help: string;
  /** Sorted, in the order in which they are exposed. */
  readonly labels: readonly string[];
  /** The allowed values of each label. A label that is not listed can have any value. */
  readonly values: Readonly<Record<string, readonly string[]>>;
  /** A histogram's upper bounds in ascending order, without +Inf. */
  readonly buckets: readonly number[];
}

/** Returns `count` bucket bounds, each `factor` times the previous one. */
export function exponential(start: number, factor: number, count: number): readonly number[] {
  assertLt(0, count, 'at least one bucket');
  const bounds: number[] = [];
  let bound = start;
  for (let i = 0; i < count; i++) {
    bounds.push(bound);
    bound *= factor;
  }
  return bounds;
}

type Values = Readonly<Record<string, readonly string[] | null>>;

function spec<Name extends string, Type extends MetricType>(
  type: Type,
  name: Name,
  help: string,
  labels: Values,
  buckets: readonly number[],
): MetricSpec<Name, Type> {
  const values: Record<string, readonly string[]> = {};
  for (const [label, known] of Object.entries(labels)) if (known !== null) values[label] = known;
  return { name, type, help, labels: Object.keys(labels).sort(), values, buckets };
}

/** `labels` maps each label to its allowed values, or to null if it can have any value. */
export function counter<Name extends string>(
  name: Name,
  help: string,
  labels: Values = {},
): MetricSpec<Name, 'counter'> {
  return spec('counter', name, help, labels, []);
}

export function gauge<Name extends string>(
  name: Name,
  help: string,
  labels: Values = {},
): MetricSpec<Name, 'gauge'> {
  return spec('gauge', name, help, labels, []);
}

export function histogram<Name extends string>(
  name: Name,
  help: string,
  buckets: readonly number[],
  labels: Values = {},
): MetricSpec<Name, 'histogram'> {
  return spec('histogram', name, help, labels, buckets);
}
