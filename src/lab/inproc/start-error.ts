/** Says where a node failed to start. A stack knows neither that it is one of many, nor the lab's name for a link. */
import { LinkError, withContext } from '../../node/links/links.ts'
import { type PlannedWire, wireLinkName } from '../file/inproc-wiring.ts'

/** @returns an error that also names the node and the lab's link; `error` itself unless a link failed to open */
export function withLocation(error: unknown, node: string, wires: readonly PlannedWire[]): unknown {
  if (!(error instanceof LinkError)) return error
  const own = wires.filter(({ nodes }) => nodes.includes(node))
  const wire = own.find(one => wireLinkName(one, node) === error.link)
  return withContext(wire === undefined ? `node ${node}` : `node ${node} on ${wire.link.name}`, error)
}
