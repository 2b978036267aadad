import { LargeMap } from '@conclave/base';

/** Users or roles by name, with the memory that they take. */
export class RecordMap<Value extends object> extends LargeMap<string, Value> {
  heapBytes = 0;
  readonly #bytesOf: (value: Value) => number;

  constructor(bytesOf: (value: Value) => number) {
    super();
    this.#bytesOf = bytesOf;
  }

  override set(name: string, value: Value): void {
    this.heapBytes += this.#bytesOf(value) - this.#bytesAt(name);
    super.set(name, value);
  }

  override delete(name: string): boolean {
    this.heapBytes -= this.#bytesAt(name);
    return super.delete(name);
  }

  override clear(): void {
    this.heapBytes = 0;
    super.clear();
  }

  #bytesAt(name: string): number {
    const value = this.get(name);
    return value === undefined ? 0 : this.#bytesOf(value);
  }
}
