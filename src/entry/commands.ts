/** All commands at once, for the manual and for tests. The command itself loads fewer: see `programFor`. */
import { loadAllCommands } from '../tools/cli/core-commands.ts'
import { FEATURES } from './features.ts'

export const {
  commands: COMMANDS,
  groups: GROUPS,
  topics: TOPICS,
  internal: INTERNAL_COMMANDS,
} = await loadAllCommands(FEATURES)
