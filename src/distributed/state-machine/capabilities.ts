/** What the members of a group can all run. The log records it, so that no entry needs more than every member has. */

/**
 * The highest format of the log that this release runs. Putnext 0.7.0 runs format 1, and stops at any entry of a later
 * one. So each further kind of entry, and each change to the effect of an entry or to a digest, needs format 2.
 */
export const LOG_FORMAT = 2

export interface Capabilities {
  readonly format: number
  /** The names of the commands of the running version, sorted. */
  readonly commands: readonly string[]
}

/** @param members - at least one */
export const commonCapabilities = (members: readonly Capabilities[]): Capabilities => ({
  format: Math.min(...members.map(({ format }) => format)),
  commands: members[0]!.commands.filter(name => members.every(({ commands }) => commands.includes(name))),
})
