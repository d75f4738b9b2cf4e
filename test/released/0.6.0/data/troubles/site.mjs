// One node with a store, and the further services that are given.
import { checkNodeConfig, Node } from 'putnext/node'
import { expose, putnext } from '../../../0.3.0/data/commands.mjs'

export async function start(more) {
  const services = { store: { directory: 'store', segmentBytes: '16KiB', snapshotBytes: '8KiB' }, ...more }
  const config = checkNodeConfig({ version: 1, name: 'n1', services })
  await expose(await Node.start(config, { directory: process.cwd() }))
}

export const members = async () => (await putnext('cluster status ./n1.sock --cluster c')).members
