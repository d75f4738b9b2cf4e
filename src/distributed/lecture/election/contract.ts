/** The settings of an election, without its stubs and its server. */
export { RULES } from './rules.ts'
export { ELECTION_PORT, MEMBERS_MAX, PATIENCE_MS } from './settings.ts'
