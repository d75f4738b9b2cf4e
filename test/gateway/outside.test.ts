/** The closed outside itself, without a gateway: what the other tests compare with. */

import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, it } from 'vitest'
import { DEAD, describeOutside, SERVER, USER } from '../support/gateway/outside.ts'

describeOutside('the closed outside', ['dig'], outside => {
  it.each([
    [SERVER.v4, 'ECONNREFUSED'],
    [SERVER.v6, 'ECONNREFUSED'],
    [DEAD.v4, 'EHOSTUNREACH'],
    [DEAD.v6, 'EHOSTUNREACH'],
    ['198.51.100.99', 'ENETUNREACH'],
  ])('answers a connection to %s with %s', async (address, code) => {
    await expect(once(connect(9, address), 'connect')).rejects.toMatchObject({ code })
  })

  it('gives an ordinary user the device and the names', async () => {
    outside.dns.names.set('alias.example', [SERVER.name])
    const script = `id -u; : <>/dev/net/tun; dig +short alias.example; dig +short +tcp ${SERVER.name} AAAA`
    const { stdout } = await outside.runAsUser('sh', '-ec', script)
    expect(stdout).toBe(`${USER}\n${SERVER.name}.\n${SERVER.v4}\n${SERVER.v6}\n`)
    expect(outside.dns.asked).toContain('alias.example')
  })
})
