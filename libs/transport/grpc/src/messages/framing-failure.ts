/** Why a stream of frames cannot be read on. */
export type FramingFailure =
  | { readonly type: 'too-large'; readonly length: number; readonly max: number }
  /** Flagged as compressed, where the head of the call names no compression. */
  | { readonly type: 'compressed' }
  | { readonly type: 'inflated-too-large'; readonly max: number }
  | { readonly type: 'not-inflated'; readonly text: string }
  | { readonly type: 'bad-flag'; readonly flag: number };
