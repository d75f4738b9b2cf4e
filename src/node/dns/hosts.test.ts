/** Sockets of a node know the names that the node knows, and their own host's. */
import { once } from 'node:events'
import { expect, it } from 'vitest'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { createSocket } from '../../stack/socket/dgram/dgram.ts'
import { connect, createServer } from '../../stack/socket/net/net.ts'

it('TCP and UDP find names of the node', async () => {
  const hosts = { n2: ['127.0.0.1'], six: ['::1'] }
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', hosts }))
  const server = createServer(node, socket => socket.end('found')).listen(7, 'n2')
  await once(server, 'listening')
  const socket = connect(node, 7, 'n2')
  expect(`${(await once(socket, 'data'))[0]}`).toBe('found')
  await once(socket, 'close')
  expect((await once(connect(node, 7, 'n3'), 'error'))[0].code).toBe('ENOTFOUND')
  const receiver = createSocket(node, 'udp6').bind(9, 'six')
  await once(receiver, 'listening')
  const sender = createSocket(node, 'udp6')
  sender.send('hello', 9, 'six')
  expect(`${(await once(receiver, 'message'))[0]}`).toBe('hello')
  for (const one of [sender, receiver]) one.close()
  await once(server.close(), 'close')
  await node.close()
})
