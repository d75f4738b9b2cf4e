/** Resets the TCP connections of a node in namespaces: those of its stack, and those of its Linux programs. */
import { ControlClient } from '../../node/control/client.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import { resetKernelConnections } from '../../stack/host/netlink/socket-resets.ts'
import { chosenConnections, type TrafficSelector, trafficName } from '../file/events/traffic.ts'
import { isHere } from '../topology/placement.ts'
import { notRunning, processState } from './node-faults.ts'
import type { RunningLab } from './running-lab.ts'
import { CONNECTIONS_RESET, type TrafficRecord } from './traffic-journal.ts'

/** @throws StackError `ERR_NOT_FOUND` if the node does not run, `ERR_BUSY` if it is a paused stack */
export async function resetConnectionsOf(lab: RunningLab, traffic: TrafficSelector): Promise<void> {
  const { node } = traffic
  if (!isHere(lab.topology, node)) return
  const [state, isStack] = [processState(lab, node), lab.node(node).kind !== 'linux']
  if (state === 'stopped' || state === 'dead') throw notRunning(lab, node)
  if (state === 'paused' && isStack)
    throw new StackError('ERR_BUSY', `${node} is paused, and this fault acts in its stack`, {
      hint: `resume it first: putnext lab fault continue ${lab.name}/${node}`,
    })
  const choice = chosenConnections(lab.topology, traffic)
  const us = hostNowUs()
  resetKernelConnections(lab.site.shim, lab.namespacePath(node), choice)
  if (isStack) await new ControlClient(lab.directory.socket(node)).alter('/tcp/reset', choice)
  const value: TrafficRecord = {
    fault: null,
    event: { action: 'reset-connections', targets: [trafficName(traffic)], options: {} },
  }
  lab.record({ kind: 'fault', what: CONNECTIONS_RESET, value, us })
}
