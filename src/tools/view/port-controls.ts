/** The controls that work through the control ports of nodes in other processes. */
import { valueWarnings } from '../../node/control/change-warnings.ts'
import type { ControlClient } from '../../node/control/client.ts'
import { streamChangeOf } from './service/page-joints.ts'
import type { LabControls } from './service/shown.ts'

/** @param clientOf - throws for a node that is not shown */
export function portControls(
  clientOf: (node: string) => ControlClient,
  lookAtPlumbing: (node: string) => void,
): Pick<LabControls, 'plumb' | 'capture' | 'lookAtPlumbing'> {
  return {
    lookAtPlumbing,
    async plumb(change) {
      const request = streamChangeOf(change)
      const { stream } = await clientOf(change.at.node).change(request)
      lookAtPlumbing(change.at.node)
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
