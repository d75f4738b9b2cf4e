// One node with a store, and a balancer that keeps its state there.
import { checkNodeConfig, Node } from 'putnext/node'
import { connectStore } from 'putnext/store'
import { expose, putnext, until } from '../../../0.3.0/data/commands.mjs'

/** Resolves when the balancer answers for these virtual addresses. */
export async function start(addresses) {
  const config = checkNodeConfig({
    version: 1,
    name: 'n1',
    forwarding: true,
    // A balancer serves only on a link with a carrier, so the wire needs its other end.
    links: [
      { name: 'w0', driver: 'wire', wire: 'w', addresses: ['10.0.0.1/24'] },
      { name: 'w1', driver: 'wire', wire: 'w', addresses: ['10.0.1.1/24'] },
    ],
    services: {
      store: { directory: 'store', segmentBytes: '16KiB', snapshotBytes: '8KiB' },
      balancer: addresses.map(address => ({ address, port: 80, backends: [], store: '127.0.0.1' })),
    },
  })
  const node = await expose(await Node.start(config, { directory: process.cwd() }))
  await until(async () => (await putnext('farm ./n1.sock')).serves)
  return { node, store: await connectStore(node, { address: '127.0.0.1' }) }
}
