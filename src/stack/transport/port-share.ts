/** The ephemeral ports that one of a node's processors may choose, so that no two choose the same. */
export interface PortShare {
  readonly index: number
  readonly count: number
  /** True for a port on which another processor may listen, since a program has asked for it by its number. */
  isClaimed?(port: number): boolean
}

export const ALL_PORTS: PortShare = { index: 0, count: 1 }

export const isInShare = ({ index, count }: PortShare, port: number): boolean => port % count === index
