// A preload that reports a container's memory limit to a server. Nothing enforces the limit.
process.constrainedMemory = () => Number(process.env.E2E_MEMORY_LIMIT_BYTES);
