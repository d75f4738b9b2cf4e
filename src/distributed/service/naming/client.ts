/** The name service for its users: to register names, and to look them up. */
export { Book, PREFIX } from './book.ts'
export { TTL_MS } from './limits.ts'
export { Names, type NamesOptions } from './names.ts'
export type { Registration } from './registration.ts'
export { labelOf } from './start.ts'
