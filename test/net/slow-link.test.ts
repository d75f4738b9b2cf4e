/** A name with both families, a round trip above the time limit of an attempt, and a server that listens on one family. */
import { once } from 'node:events'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { Wires } from '../../src/node/links/wires.ts'
import { connect, createServer } from '../../src/stack/socket/net/net.ts'

const WEB = ['10.77.0.2', 'fd00:77::2']
let app: Node
let web: Node

beforeAll(async () => {
  const wires = new Wires()
  const start = (name: string, host: number, modules: object[]): Promise<Node> => {
    const addresses = [`10.77.0.${host}/24`, `fd00:77::${host}/64`]
    const links = [{ name: 'w', driver: 'wire', wire: 'w', addresses, modules }]
    const config = { version: 1, name, control: false, hosts: { web: WEB }, links }
    return Node.start(checkNodeConfig(config), { wires })
  }
  app = await start('app', 1, [{ impair: { delay: '50ms' } }])
  web = await start('web', 2, [])
})

afterAll(async () => {
  await app.close()
  await web.close()
})

const connectToWeb = (port: number) => connect(app, { host: 'web', port, autoSelectFamilyAttemptTimeout: 10 })

it.each(WEB)('a server on %s alone is reached', async host => {
  const server = createServer(web, peer => peer.end()).listen(80, host)
  await once(server, 'listening')
  try {
    const socket = connectToWeb(80).resume()
    await once(socket, 'connect')
    expect(socket.remoteAddress).toBe(host)
    await once(socket, 'close')
  } finally {
    server.close()
  }
})

it('without a server, both addresses refuse', async () => {
  const [{ errors }] = (await once(connectToWeb(81), 'error')) as [AggregateError]
  const refused = errors.filter(({ code }) => code === 'ECONNREFUSED').map(({ address }) => address)
  expect(refused.sort()).toEqual(WEB)
})
