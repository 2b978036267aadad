/** The reason why a stream's messages cannot be read. */
export type FramingFailure =
  | { readonly type: 'too-large'; readonly length: number; readonly max: number }
  /** The compressed flag is set, but the request has no `grpc-encoding`. */
  | { readonly type: 'compressed' }
  | { readonly type: 'inflated-too-large'; readonly max: number }
  | { readonly type: 'not-inflated'; readonly text: string }
  | { readonly type: 'bad-flag'; readonly flag: number };
