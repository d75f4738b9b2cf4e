/** A node's links, for code that checks or compares their settings. */
export { isGiven } from './given-addresses.ts'
export { kernelSideMistakes } from './kernel-side.ts'
export { dhcpOf } from './lease-file.ts'
export { isSameButModules } from './link-modules.ts'
export { linkState } from './link-status.ts'
export { unless, withContext } from './links.ts'
