/** The controls that work through the control ports of nodes in other processes. */
import { valueWarnings } from '../../node/control/change-warnings.ts'
import type { ControlClient } from '../../node/control/client.ts'
import { toStreamChange } from './service/page-plumbing.ts'
import type { LabControls } from './service/page-source.ts'

/** @param clientOf - throws for a node that is not shown */
export function portControls(
  clientOf: (node: string) => ControlClient,
  pollPlumbing: (node: string) => void,
): Pick<LabControls, 'plumb' | 'capture' | 'lookAtPlumbing'> {
  return {
    lookAtPlumbing: pollPlumbing,
    async plumb(change) {
      const request = toStreamChange(change)
      const { stream } = await clientOf(change.at.node).change(request)
      pollPlumbing(change.at.node)
      return valueWarnings(stream!, request)
    },
    async *capture({ node, stream, module }, signal) {
      try {
        yield* await clientOf(node).capture({ stream, module }, signal)
      } catch (error) {
        if (!signal.aborted) throw error
      }
    },
  }
}
