/** A decoded object in JSON's data model, and the limits on its size. */
import { eachToken } from '../indented-json.js';

/** Holds the digits, because a JavaScript number would round a 64-bit integer. */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export type Tree = null | boolean | string | JsonNumber | Tree[] | TreeObject;
export type TreeObject = Map<string, Tree>;

/** The message completes the sentence "The object is ...". */
export class UndecodableError extends Error {}

/** The schemas in large CustomResourceDefinitions have about half as many levels. */
const DEPTH_MAX = 128;
const VALUES_MAX = 500_000;

/** Bounds the memory and the recursion depth that decoding one object needs. */
export class DecodeBudget {
  #values = 0;

  /** Counts one value at `depth`. Throws an `UndecodableError` above a limit. */
  spend(depth: number): void {
    if (depth > DEPTH_MAX) throw new UndecodableError('too deeply nested to show');
    if (++this.#values > VALUES_MAX) throw new UndecodableError('too large to show');
  }
}

/** Returns undefined if the text is not JSON. `depth` is the depth of the result in its object. */
export function parseJsonTree(text: string, depth: number, budget: DecodeBudget): Tree | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  const root: Tree[] = [];
  const open: (Tree[] | TreeObject)[] = [];
  let name: string | null = null;
  eachToken(text, (token) => {
    if (token === ',' || token === ':') return;
    if (token === '}' || token === ']') return void open.pop();
    const parent = open.at(-1) ?? root;
    if (parent instanceof Map && name === null) {
      name = JSON.parse(token) as string;
      return;
    }
    budget.spend(depth + open.length);
    const value = tokenValue(token);
    if (parent instanceof Map) parent.set(name ?? '', value);
    else parent.push(value);
    name = null;
    if (value instanceof Map || Array.isArray(value)) open.push(value);
  });
  return root[0];
}

function tokenValue(token: string): Tree {
  if (token === '{') return new Map();
  if (token === '[') return [];
  return /^[-\d]/.test(token) ? new JsonNumber(token) : (JSON.parse(token) as Tree);
}
