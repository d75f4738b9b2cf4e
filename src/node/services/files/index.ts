/** A served directory, for other services and commands that show files. */
export type { RequestEntry } from './file-server.ts'
export { sizeText } from './listing.ts'
export { readRequestPath } from './request-path.ts'
export { realDirectory, ServedDirectory } from './served-directory.ts'
