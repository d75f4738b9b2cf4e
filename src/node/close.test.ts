import { once } from 'node:events'
import { expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../entry/node.ts'
import { connect, createServer } from '../stack/socket/net/net.ts'

it('a node that closes gives its open sockets no error', async () => {
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
  const errors: Error[] = []
  const note = (error: Error): void => void errors.push(error)
  createServer(node, socket => socket.on('error', note).pipe(socket)).listen(7)
  const client = connect(node, 7, '127.0.0.1').on('error', note)
  client.write('hello')
  await once(client, 'data')
  expect((await node.close()).arenaWhole).toBe(true)
  await new Promise(setImmediate)
  expect(errors).toEqual([])
})
