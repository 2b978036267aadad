import type { HeapItem } from '@conclave/base';

/** When a node is due; the nodes of one index stand above one another, which makes the id unique. */
export interface Timer extends HeapItem {
  readonly node: V2Node;
}

/**
 * A key, or a directory if it has children (none of them perhaps).
 *
 * A key never changes once it is in the tree: another one takes its place. So who holds it knows how it was.
 * A directory has other children and another end as time goes by.
 */
export class V2Node {
  readonly name: string;
  /** Null: the root, or gone. */
  parent: V2Node | null;
  readonly children: Map<string, V2Node> | null;
  /** Of a directory: empty. */
  readonly value: string;
  readonly created: number;
  readonly modified: number;
  /** Nanoseconds since 1970; 0: permanent. */
  expires = 0n;
  timer: Timer | null = null;

  /** `value` null: a directory. */
  constructor(
    name: string,
    parent: V2Node | null,
    value: string | null,
    created: number,
    modified = created,
  ) {
    this.name = name;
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
