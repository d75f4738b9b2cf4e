// @module-tag long
import { once } from 'node:events'
import { get } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { untilPasses } from '../../../../test/support/eventually.ts'
import { freePort } from '../../../../test/support/free-port.ts'
import { HANG_MS } from '../../../../test/support/until.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { Wires } from '../../../node/links/wires.ts'
import { connect } from '../../../stack/socket/net/net.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import type { AnyQueue } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'

const TICKET = 'sixteen-letters-or-more'

async function start(view: object, others = {}): Promise<readonly [Node, Node]> {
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
  return [await one('n1', '10.0.0.1', { view }), await one('n2', '10.0.0.2', others)]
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
  await n2.network.ping({ address: '10.0.0.1', sequence: 1, bytes: 56, timeoutMs: HANG_MS })
  await untilPasses(async () => expect(await (await fetch(`${url}/rows`)).text()).toContain('from 10.0.0.2'))
  await expect(statusFrom(n2, port)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  expect((await fetch(`${url}/plumb`, { method: 'POST', body: PUSH })).status).toBe(403)
})

it('pushes a module if its file allows it', async () => {
  const port = await freePort()
  const [n1] = await start({ port, plumb: true })
  await fetch(`http://127.0.0.1:${port}/api/plumb`, { method: 'POST', body: PUSH })
  expect(n1.status().links[0]!.modules).toEqual(['impair'])
})

it('goes on when a module throws while the plumbing is open, and shows that', async () => {
  const port = await freePort()
  const [n1, n2] = await start({ port, plumb: true })
  const put = (q: AnyQueue, mp: Mblk): void => {
    if (mp.type === M_DATA) throw new Error('a slip')
    putnext(q, mp)
  }
  n1.runtime.registry.register({
    ...n1.runtime.registry.find('null'),
    name: 'faulty',
    onFault: 'remove',
    read: { put },
  })
  const url = `http://127.0.0.1:${port}/api`
  const textOf = async (path: string): Promise<string> => (await fetch(`${url}/${path}`)).text()
  await fetch(`${url}/plumb`, { method: 'POST', body: PUSH.replace('impair', 'faulty') })
  expect(await textOf('plumbing?q={"node":"n1"}')).toContain('"label":"faulty"')
  const ping = (timeoutMs: number) =>
    n2.network.ping({ address: '10.0.0.1', sequence: 1, bytes: 56, timeoutMs })
  await ping(1)
  await untilPasses(async () => expect(await textOf('rows')).toContain('a slip'))
  expect((await ping(60_000)).kind).toBe('reply')
  expect(JSON.parse(await textOf('plumbing?q={"node":"n1"}')).now.streams).not.toContainEqual(
    expect.objectContaining({
      instances: expect.arrayContaining([expect.objectContaining({ label: 'faulty' })]),
    }),
  )
  expect((await n1.close()).arenaWhole).toBe(true)
})

it('says that its port of the machine is in use, and leaves that to its owner', async () => {
  const port = await freePort()
  await start({ port })
  await expect(start({ port })).rejects.toMatchObject({
    code: 'ERR_ADDR_IN_USE',
    message: expect.stringContaining(`the web UI cannot listen on port ${port} of 127.0.0.1`),
  })
  expect((await fetch(`http://127.0.0.1:${port}/api/lab`)).status).toBe(200)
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

it('shows the ticket of another page neither in its events nor in a capture', async () => {
  const port = await freePort()
  const [n1] = await start({ port, plumb: true }, { view: { address: '10.0.0.2', port: 81, ticket: TICKET } })
  const ask = (path: string, q: object) =>
    fetch(`http://127.0.0.1:${port}/api/${path}?q=${JSON.stringify(q)}`)
  const capture = await ask('capture', { node: 'n1', stream: 'w0', module: 'head' })
  const createConnection = () => connect(n1, { host: '10.0.0.2', port: 81 })
  const [answer] = await once(get({ path: `/?ticket=${TICKET}`, createConnection }), 'response')
  expect(answer.headers['set-cookie'][0]).toContain(TICKET)
  const stars = `ticket=${'*'.repeat(TICKET.length)} HTTP`
  let captured = ''
  for await (const chunk of capture.body!) {
    captured += Buffer.from(chunk).toString('latin1')
    if (captured.includes('HttpOnly')) break
  }
  const rows = await untilPasses(async () => {
    const text = await (await ask('rows', {})).text()
    expect(text).toContain('303 See Other')
    return text
  })
  const ids = [...rows.matchAll(/"id":(\d+)/g)].map(([, id]) => Number(id))
  const details = await Promise.all(ids.map(async id => (await ask('why', { id })).text()))
  for (const text of [captured, rows + details.join()]) {
    expect(text).toContain(stars)
    expect(text).not.toContain(TICKET)
  }
})
