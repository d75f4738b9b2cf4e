/** All that `putnext exec` needs before it has a node. None of it loads the stack. */
export { guestResolvConf } from './dns-host.ts'
export { readFaults } from './fault-options.ts'
export { formatRulesFile, readAllowed } from './rules-file.ts'
