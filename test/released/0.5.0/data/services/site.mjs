// One node with a store and a movable service, which adds up numbers.
import { fileURLToPath } from 'node:url'
import { checkNodeConfig, Node } from 'putnext/node'
import { callByName } from 'putnext/objects'
import { expose } from '../../../0.3.0/data/commands.mjs'
import { add } from './total.mjs'

const services = {
  store: { directory: 'store', segmentBytes: '16KiB', snapshotBytes: '8KiB' },
  names: true,
  programs: { total: fileURLToPath(new URL('total.mjs', import.meta.url)) },
}
const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses: ['10.0.0.1/24'] }]
const config = checkNodeConfig({ version: 1, name: 'n1', links, services })
export const node = await expose(await Node.start(config, { directory: process.cwd() }))
const { program, version } = add
export const client = callByName(node, node.names, 'total', { program, version, atMostOnce: 'required' })
