// Types of the parts of local.mjs that TypeScript modules use.

export function newDirectory(options: { dir: string }, log: (line: string) => void): string;
