/**
 * Metadata of a RangeStream that a gateway can resume on another member. The member then reports
 * the read revision in the first message; clients normally receive it in the last.
 */
export const RESUMABLE = 'conclave-resumable';
