import { once } from 'node:events'
import { get } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { checkNodeConfig } from '../../node/config.ts'
import { Node } from '../../node/node.ts'
import { Wires } from '../../node/wires.ts'
import { connect } from '../../socket/net.ts'

const TICKET = 'sixteen-letters-or-more'

async function start(view: object): Promise<readonly [Node, Node]> {
  const wires = new Wires()
  const one = async (name: string, address: string, services: object): Promise<Node> => {
    const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses: [`${address}/24`] }]
    const node = await Node.start(checkNodeConfig({ version: 1, name, links, services }), {
      wires,
      shim: null,
    })
    onTestFinished(async () => void (await node.close()))
    return node
  }
  return [await one('n1', '10.0.0.1', { view }), await one('n2', '10.0.0.2', {})]
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

const statusFrom = (node: Node, port: number, headers = {}): Promise<number | undefined> =>
  new Promise((resolve, reject) => {
    const createConnection = () => connect(node, { host: '10.0.0.1', port })
    get({ path: '/api/lab', headers, createConnection }, ({ statusCode }) => resolve(statusCode)).on(
      'error',
      reject,
    )
  })

const PUSH = JSON.stringify({
  op: 'insert',
  at: { node: 'n1', stream: 'w0', module: 'head' },
  module: 'impair',
})

it('shows a node to its own machine alone, and watches only once asked', async () => {
  const port = await freePort()
  const [n1, n2] = await start({ port })
  const url = `http://127.0.0.1:${port}/api`
  expect(n1.runtime.watcher).toBeNull()
  expect(await (await fetch(`${url}/lab`)).json()).toMatchObject({ outline: { nodes: [{ name: 'n1' }] } })
  await n2.network.ping({ address: '10.0.0.1', sequence: 1, bytes: 56, timeoutMs: 60_000 })
  await vi.waitFor(
    async () => expect(await (await fetch(`${url}/rows`)).text()).toContain('from 10.0.0.2'),
    60_000,
  )
  await expect(statusFrom(n2, port)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  expect((await fetch(`${url}/plumb`, { method: 'POST', body: PUSH })).status).toBe(403)
})

it('pushes a module if its file allows it', async () => {
  const port = await freePort()
  const [n1] = await start({ port, plumb: true })
  await fetch(`http://127.0.0.1:${port}/api/plumb`, { method: 'POST', body: PUSH })
  expect(n1.status().links[0]!.modules).toEqual(['impair'])
})

it('needs a ticket on an address of the node, and keeps it secret', async () => {
  await expect(start({ address: '10.0.0.1' })).rejects.toThrow('other machines need a ticket')
  for (const ticket of [1_234_567_890_123_456, '12345678'])
    await expect(start({ ticket })).rejects.toThrow(/ticket: (?!.*12345678)/)
  const [n1, n2] = await start({ address: '10.0.0.1', ticket: TICKET })
  expect(JSON.stringify(n1.status())).not.toContain(TICKET)
  expect(await statusFrom(n2, 7388)).toBe(403)
  expect(await statusFrom(n2, 7388, { authorization: `Bearer ${TICKET}` })).toBe(200)
})
