// A preload that reports a container's memory limit to a server. Nothing enforces the limit.
process.constrainedMemory = () => Number(process.env.E2E_MEMORY_LIMIT_BYTES);
// In a container, Node.js chooses the size of the heap. A server would take these options for an operator's.
delete process.env.NODE_OPTIONS;
