/** Hands a file to the browser, to be kept on the reader's machine. */

/** `name`: of a key or prefix; what no file system likes is left out. */
export function downloadAs(name: string, extension: string, content: Blob): void {
  const safe = name.replace(/[^\w.-]+/g, '_').replace(/^_+|_+$/g, '');
  saveFile(`${safe === '' ? 'keys' : safe.slice(-100)}${extension}`, content);
}

export function saveFile(name: string, content: Blob): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  // The browser has begun to read it by then.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Bytes as a file: a view of a larger answer is copied. */
export function bytesBlob(bytes: Uint8Array): Blob {
  return new Blob([new Uint8Array(bytes)]);
}
