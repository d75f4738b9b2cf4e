// A node that is store, member and MapReduce worker, with room for the tasks of all jobs.
import { checkNodeConfig, Node } from 'putnext/node'
import { connectStore } from 'putnext/store'

export const JOBS = ['intact', 'new-input', 'new-code', 'cut-part']

const services = {
  store: { directory: 'store', segmentBytes: '64KiB', snapshotBytes: '32KiB' },
  member: { cluster: 'shop', heartbeatMs: 10_000 },
  mapreduce: { tasks: JOBS.length + 1 },
}
export const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', services }), {
  directory: process.cwd(),
})
node.loop.hold()
export const store = await connectStore(node, { address: '127.0.0.1' })
