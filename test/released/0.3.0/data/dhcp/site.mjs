// A DHCP server and its clients, one at a time on a wire.
import { checkNodeConfig, Node, Wires } from 'putnext/node'
import { expose, putnext, until } from '../commands.mjs'

const wires = new Wires()
const WIRE = { name: 'eth0', driver: 'wire', wire: 'lan', ethernet: true }
const start = async file => expose(await Node.start(checkNodeConfig({ version: 1, ...file }), { wires }))
const mac = number => `52:54:00:00:00:0${number}`

export function startServer() {
  const dhcp = {
    subnet: '10.9.0.0/24',
    pool: '10.9.0.100-10.9.0.101',
    router: '10.9.0.1',
    dns: '10.9.0.53',
    domain: 'shop.internal',
  }
  const boot = { directory: 'boot', dhcp }
  return start({ name: 'server', links: [{ ...WIRE, addresses: ['10.9.0.1/24'] }], services: { boot } })
}

/** @returns the client's addresses, routers and name servers, once it has them; it ends then */
export async function runClient(number) {
  const name = `pc${number}`
  const node = await start({
    name,
    links: [{ ...WIRE, mac: mac(number), dhcp: true, leaseFile: `${name}.lease` }],
  })
  const status = await until(async () => {
    const { network, dns } = await putnext(`node status ./${name}.sock`)
    const addresses = network.interfaces.at(-1).addresses.filter(one => one.startsWith('10.'))
    const routers = network.routes.flatMap(({ gateway }) => gateway ?? [])
    return addresses.length > 0 && { addresses, routers, dns }
  })
  await node.close()
  return status
}
