// One node with a store and jobs.
import { connectJobs } from 'putnext/jobs'
import { checkNodeConfig, Node } from 'putnext/node'
import { expose } from '../../../0.3.0/data/commands.mjs'

const services = {
  store: { directory: 'store', segmentBytes: '16KiB', snapshotBytes: '8KiB' },
  member: { cluster: 'c', heartbeatMs: 3000 },
  jobs: { directory: 'jobs' },
}
const config = checkNodeConfig({ version: 1, name: 'n1', services })
export const node = await expose(await Node.start(config, { directory: process.cwd() }))
export const jobs = await connectJobs(node, { address: '127.0.0.1' })
