/** The protocol and the settings of an election, without its server. */
export { ElectionV1Client, MEMBERS, type Progress, type Step } from './election-types.ts'
export { RULES } from './rules.ts'
export { ELECTION_PORT, PATIENCE_MS } from './settings.ts'
