// A node that is store, member and MapReduce worker.
import { checkNodeConfig, Node } from 'putnext/node'
import { connectStore } from 'putnext/store'

const services = {
  store: { directory: 'store', segmentBytes: '64KiB', snapshotBytes: '32KiB' },
  member: { cluster: 'shop', heartbeatMs: 10_000 },
  mapreduce: { tasks: 1 },
}
export const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', services }), {
  directory: process.cwd(),
})
node.loop.hold()
export const store = await connectStore(node, { address: '127.0.0.1' })
