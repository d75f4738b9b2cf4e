import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { callingUser, userOfClient } from './local-user.ts'
import { missing, skipFor, titleWithSkipReason } from './testing/requirements.ts'

const reason = process.platform === 'linux' ? '' : 'not Linux'

describe.skipIf(reason !== '')(titleWithSkipReason('the user of a caller', reason), () => {
  it.for([
    ['127.0.0.1', '127.0.0.1'],
    ['127.0.0.1', '::ffff:127.0.0.1'],
    ['::ffff:127.0.0.1', '127.0.0.1'],
    ['::1', '::1'],
  ] as const)('at %s by %s is known only while it has its socket open', async ([address, host], context) => {
    if (`${address}${host}`.includes(':')) skipFor(context, missing('::1'))
    const server = createServer({ allowHalfOpen: true }).listen(0, address)
    await once(server, 'listening')
    const client = connect((server.address() as AddressInfo).port, host)
    const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
    onTestFinished(() => {
      accepted.destroy()
      server.close()
    })
    expect(userOfClient(accepted as Socket)).toBe('own')
    await once(client.destroy(), 'close')
    expect(userOfClient(accepted as Socket)).toBe('other')
  })

  it('is not that of a listener on its port', async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    onTestFinished(() => void server.close())
    expect(callingUser('tcp', server.address() as AddressInfo, { address: '127.0.0.1', port: 1 })).toBe(
      'other',
    )
  })

  it.each(['tcp', 'udp'] as const)(
    'over %s is nobody without a socket, and remote from another host',
    protocol => {
      const called = { address: '127.0.0.1', port: 2 }
      expect(callingUser(protocol, { address: '127.0.0.9', port: 1 }, called)).toBe('other')
      expect(callingUser(protocol, { address: '203.0.113.9', port: 1 }, called)).toBe('remote')
    },
  )
})
