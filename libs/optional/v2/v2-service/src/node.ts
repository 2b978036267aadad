import type { HeapItem } from '@conclave/base';

/** From this length, V8's substring retains the whole path, so a name is copied. */
const SLICED_LENGTH_MIN = 13;

/** A node's expiry. The ID combines its created index and depth, which is unique. */
export interface Timer extends HeapItem {
  readonly node: V2Node;
}

/**
 * A key or a directory.
 *
 * A key is immutable once it is in the tree, and an update replaces the node, so a reference to a
 * key is a snapshot. A directory's children and expiry change in place.
 */
export class V2Node {
  readonly name: string;
  /** Null for the root and for a removed node. */
  parent: V2Node | null;
  readonly children: Map<string, V2Node> | null;
  /** Empty for a directory. */
  readonly value: string;
  readonly created: number;
  readonly modified: number;
  /** Unix time in nanoseconds, or 0 if the node does not expire. */
  expires = 0n;
  timer: Timer | null = null;

  /** A null `value` creates a directory. */
  constructor(
    name: string,
    parent: V2Node | null,
    value: string | null,
    created: number,
    modified = created,
  ) {
    this.name = name.length < SLICED_LENGTH_MIN ? name : JSON.parse(JSON.stringify(name));
    this.parent = parent;
    this.children = value === null ? new Map() : null;
    this.value = value ?? '';
    this.created = created;
    this.modified = modified;
  }

  get isDir(): boolean {
    return this.children !== null;
  }

  /** Empty for the root. */
  get path(): string {
    let path = this.parent === null ? '' : `/${this.name}`;
    for (let above = this.parent; above?.parent != null; above = above.parent) {
      path = `/${above.name}${path}`;
    }
    return path;
  }
}
