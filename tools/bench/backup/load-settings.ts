/** The fixed parameters of the load. */

export const VALUE_BYTES = 256;
/** Puts per second of the open loop. */
export const STEADY_RATE = 2_000;
