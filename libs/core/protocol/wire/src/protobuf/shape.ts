/**
 * Message schemas for table-driven code such as the JSON gateway. They are generated from the same
 * .proto files as the codecs.
 */
export type FieldKind =
  | 'bytes'
  | 'string'
  | 'bool'
  | 'int32'
  | 'uint32'
  | 'int64'
  | 'uint64'
  | 'enum'
  | 'message';

export interface FieldShape {
  /** The name in the .proto file, such as `range_end`. */
  readonly name: string;
  /** The name in JSON, such as `rangeEnd`. */
  readonly jsonName: string;
  /** The property of the decoded message, or of the oneof case. */
  readonly property: string;
  readonly kind: FieldKind;
  /** The full name of the enum or message type, or ''. */
  readonly type: string;
  readonly isRepeated: boolean;
  /** Whether a 64-bit integer is decoded as a `number` instead of a `bigint`. */
  readonly isNumber: boolean;
  /** The property that holds this field's oneof, if any. */
  readonly oneof: string | null;
}

export interface MessageShape {
  /** Full protobuf name. */
  readonly typeName: string;
  /** Returns a message with proto3 defaults. */
  readonly create: () => object;
  /** Sorted by field number. */
  readonly fields: readonly FieldShape[];
}

export interface EnumShape {
  /** Full protobuf name, e.g. `etcdserverpb.RangeRequest.SortTarget`. */
  readonly typeName: string;
  readonly values: Readonly<Record<string, number>>;
}
