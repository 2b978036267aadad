/** Replaces `find`, which must occur exactly once in `file`. */
export const patch = (file, find, replace) => ({ file, find, replace });
