/** A member of a store, for those that open or restore one. */
export { openStore } from './server/open.ts'
export { readSurvivor } from './server/restored.ts'
export { Store } from './server/store.ts'
