export { LocalEnd, LocalNetwork } from './local-network.js';
export { MemoryBlobStore } from './memory-blob-store.js';
export { MemoryDataDirectory } from './memory-data-directory.js';
export { type EngineOperation, MemoryEngine } from './memory-engine.js';
export { type HomePorts, MemoryHome } from './memory-home.js';
export { type CrashFate, type DiskOperation, MemoryLogDisk } from './memory-log-disk.js';
export { newMemoryMember, openMemoryMember } from './memory-member.js';
export { testSeed } from './seed.js';
export { type SoleMemberPorts, openSoleMember } from './sole-member.js';
export { TaskQueue } from './task-queue.js';
export { VirtualClock } from './virtual-clock.js';
export {
  ISOLATED_STARTUP,
  START_FLAGS,
  memoryStartupDisk,
  readMemoryHome,
} from './memory-startup.js';
