// Preloaded into servers. On SIGUSR2, which they otherwise ignore, it collects garbage and prints the
// bytes that remain. The second collection follows the finalizers of the first.
process.on('SIGUSR2', () => {
  globalThis.gc();
  setImmediate(() => {
    globalThis.gc();
    const { heapUsed, external } = process.memoryUsage();
    console.log(`live bytes: ${heapUsed + external}`);
  });
});
