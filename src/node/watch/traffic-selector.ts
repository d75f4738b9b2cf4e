/** The names of some of a node's traffic: `db`, `db:5432`, `app--db` and `app--db:5432`. */

const PORT_MAX = 65_535

export interface TrafficSelector {
  /** The node on whose links the fault acts. */
  readonly node: string
  /** Only the packets to and from this node's addresses. */
  readonly peer?: string
  /** Only those of this TCP or UDP port of `node`. */
  readonly port?: number
}

/** Reads `[PEER--]NODE[:PORT]`. @returns null unless these are nodes */
export function parseSelector(word: string, isNode: (name: string) => boolean): TrafficSelector | null {
  const [, names = word, digits] = /^(.+):(\d+)$/.exec(word) ?? []
  if (digits !== undefined && !(Number(digits) > 0 && Number(digits) <= PORT_MAX)) return null
  const port = digits === undefined ? {} : { port: Number(digits) }
  if (isNode(names)) return { node: names, ...port }
  for (const { index } of names.matchAll(/(?=--)/g)) {
    const [peer, node] = [names.slice(0, index), names.slice(index + 2)]
    if (peer !== node && isNode(peer) && isNode(node)) return { node, peer, ...port }
  }
  return null
}
