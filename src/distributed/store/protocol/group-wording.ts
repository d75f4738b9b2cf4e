/** How messages speak of the members that replicate a state: a store, or the group of a state machine. */

export interface GroupWording {
  /** As in "another store". */
  readonly noun: string
  /** As in "the store has no leader". */
  readonly theGroup: string
  /** As in "no member leads this store". */
  readonly thisGroup: string
  /** What a node must have to become a member. */
  readonly aMember: string
  /** The key of its settings in a node file. */
  readonly configKey: string
  /** As in the event `store.leads`. */
  readonly eventPrefix: string
  /** Quotes a command of `putnext cluster` for this group. */
  command(verb: string, ...operands: string[]): string
}

const commandWith =
  (...flags: string[]): GroupWording['command'] =>
  (verb, ...operands) =>
    `"${['putnext cluster', verb, ...flags, ...operands].join(' ')}"`

export const STORE_GROUP: GroupWording = {
  noun: 'store',
  theGroup: 'the store',
  thisGroup: 'this store',
  aMember: 'a store with "replicated: true"',
  configKey: 'services.store',
  eventPrefix: 'store',
  command: commandWith(),
}

/** The words for a state that has a name, from its `StateWording`. */
export const namedGroupWording = ({
  name,
  configKey,
  eventPrefix,
}: Record<'name' | 'configKey' | 'eventPrefix', string>): GroupWording => ({
  noun: 'group',
  theGroup: `the group of ${name}`,
  thisGroup: `the group of ${name}`,
  aMember: `a member of ${name}`,
  configKey,
  eventPrefix,
  command: commandWith('--machine', name),
})
