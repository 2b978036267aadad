/** Saves files to the user's computer. */

/** Derives a safe file name from `name`, which is a key or prefix. */
export function downloadAs(name: string, extension: string, content: Blob): void {
  const safe = name.replace(/[^\w.-]+/g, '_').replace(/^_+|_+$/g, '');
  saveFile(`${safe === '' ? 'keys' : safe.slice(-100)}${extension}`, content);
}

export function saveFile(name: string, content: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  // The browser has started reading the blob by then.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Copies the bytes, which may be a view of a larger buffer. */
export function bytesBlob(bytes: Uint8Array): Blob {
  return new Blob([new Uint8Array(bytes)]);
}
