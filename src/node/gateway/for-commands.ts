/** All that `putnext exec` needs before it has a node. None of it loads the stack. */
export { guestResolvConf } from './dns-host.ts'
export { openRulesFile, readAllowed } from './rules-file.ts'

export const loadFaultOptions = () => import('./fault-options.ts')
