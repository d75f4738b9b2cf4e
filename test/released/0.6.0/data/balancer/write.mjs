// The store's record of a balancer's list of virtual addresses.
import { start } from './site.mjs'

const { node } = await start(['10.0.0.100', '10.0.0.101'])
await node.close()
process.exit()
