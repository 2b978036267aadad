// Types of the parts of member-http.mjs that TypeScript modules use.

export function get(url: string): Promise<{ status: number; body: string }>;
