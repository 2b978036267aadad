// Types of the parts of scenarios.cjs that TypeScript modules use.

export const GATEWAY: string;
export const OURS: string;
