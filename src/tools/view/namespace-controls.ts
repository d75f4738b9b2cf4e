/** The controls of a lab in namespaces, on one machine or on several. They use commands and control ports. */

import { capabilitiesOf } from '../../lab/topology/mode.ts'
import type { Features } from '../../node/features.ts'
import { WHOLE_NODE } from '../timeline/api-types.ts'
import { actionsOf, checkLabEvent, refusePace } from './abilities.ts'
import { injectFault } from './fault-command.ts'
import { type ControlledLab, labNodeClient } from './lab-clients.ts'
import { captureNode, type PagePings } from './node-commands.ts'
import { portControls } from './port-controls.ts'
import type { LabControls } from './service/page-source.ts'

/** @param lab - returns the lab as it is now, since `lab up --reconfigure` changes it */
export function namespaceControls(
  features: Features,
  lab: () => ControlledLab,
  pings: PagePings,
  pollPlumbing: (node: string) => void,
): LabControls {
  const ofStacks = portControls(node => labNodeClient(lab().directory, lab().topology, node), pollPlumbing)
  return {
    ...ofStacks,
    capture: (at, signal) =>
      lab().topology.nodes.some(
        ({ name, kind }) => name === at.node && (kind === 'linux' || at.stream === WHOLE_NODE),
      )
        ? captureNode(lab(), at.node, signal)
        : ofStacks.capture(at, signal),
    abilities: () => ({
      actions: [...actionsOf(features, capabilitiesOf(lab().topology)), 'ping', 'stop-ping'],
      canPlumb: true,
      pace: null,
    }),
    happen: async event => {
      if (/^(stop-)?ping /.test(event)) {
        await pings.apply(lab(), event)
        return []
      }
      checkLabEvent(features, capabilitiesOf(lab().topology), event)
      return await injectFault(lab(), event)
    },
    setPace: refusePace,
  }
}
