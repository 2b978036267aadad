// Pure packages are compiled with this empty file in place of @types/node (see tsconfig.pure.json).
export {};
