/**
 * A program that plays sources or sinks on any number of kernel hosts. Descriptor 3 is its channel to the lab, and it
 * ends with that channel. Its argument is the lab's name.
 */

import { Socket } from 'node:net'
import { ChannelServer } from '../../../node/flows/channel-server.ts'
import type { FlowContext } from '../../../node/flows/context.ts'
import { openFlowSink } from '../../../node/flows/sink.ts'
import { FlowSource } from '../../../node/flows/source.ts'
import { stackClock } from '../../../node/flows/stack-ends.ts'
import { NodeLoop } from '../../../node/loop/loop.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import { shortenSlice } from '../../../stack/machine/precise-alarm.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { flowNameWriter } from '../../state/flow-name-file.ts'
import { LabDirectory } from '../../state/lab-directory.ts'
import { EndStalls } from './end-stalls.ts'
import { KernelNetwork } from './kernel-network.ts'
import { FlowSockets } from './kernel-sockets.ts'

const shim = loadShim()
// The loop has no protocols. It provides the timers, and the memory through which the sockets read and write.
const loop = new NodeLoop({ shim, arena: new Arena({ sizeBytes: 2 ** 20 }), spinUs: 0 })
loop.runtime.timers.precise++
shortenSlice(shim)
const sockets = new FlowSockets(loop)
const writeName = flowNameWriter(new LabDirectory(process.argv[2]!))
const portsOfHosts = new Map<unknown, FlowContext['datagramPorts']>()
const carrier = new Socket({ fd: 3 })
const stalls = new EndStalls(line => server.send(line))
const server: ChannelServer = new ChannelServer(carrier, (nowUs, { namespace, host }) => {
  const network = new KernelNetwork(sockets, namespace!, deviation => server.send({ deviation }))
  const context = {
    datagramPorts: portsOfHosts.getOrInsert(host, new Map()),
    network,
    clock: stackClock(loop.runtime, nowUs),
    nameConnection: writeName.bind(null, host!),
  }
  return {
    openSink: async (order, onFlow) => stalls.watch('sink', await openFlowSink(context, order, onFlow)),
    openSource: async (order, onFlow) => stalls.watch('source', new FlowSource(context, order, onFlow)),
  }
})
carrier.on('close', () => process.exit())
