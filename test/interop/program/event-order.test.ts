import { once } from 'node:events'
import { afterEach, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { connect } from '../../../src/stack/socket/net/net.ts'
import { openStack } from '../../../src/tools/bench/end/stack.ts'
import { tuneKernel } from '../../../src/tools/bench/harness/network.ts'
import { buildPeers, NEAR } from '../../../src/tools/bench/harness/peers.ts'
import { PeerProcess } from '../../../src/tools/bench/harness/processes.ts'
import { BenchSite } from '../../../src/tools/bench/harness/site.ts'

const reason = missing('shim', 'namespaces', 'tun')
let site: BenchSite | null = null
let echo: PeerProcess | null = null
afterEach(async () => {
  await echo?.stop()
  site?.close()
})

/** As in a program on the kernel's sockets, whose answers come with a later look at all of them. */
it.skipIf(reason !== '')(
  titleWithSkipReason(
    'over a device, what a program put off to the next turn comes before the answer to what it wrote',
    reason,
  ),
  async () => {
    await buildPeers()
    site = new BenchSite()
    const place = site.namespace('order')
    tuneKernel(place)
    const host = await openStack({ namespace: place.namespace })
    echo = new PeerProcess(place, 'tcp-load', ['echo', NEAR, '7', '--seconds=60'])
    await echo.start()
    const client = connect(host, 7, NEAR)
    const order: string[] = []
    const expected: string[] = []
    const ROUNDS = 200
    for (let i = 0; i < ROUNDS; i++) expected.push('answer', 'put off')
    let rounds = 0
    client.on('data', () => {
      order.push('answer')
      if (++rounds === ROUNDS) client.end()
      else client.write('again')
      setImmediate(() => order.push('put off'))
      // Every other time the answer is there when the event loop looks next; else the stack waits for it.
      if (rounds % 2 === 0) return
      process.nextTick(() => {
        for (const end = performance.now() + 0.5; performance.now() < end;);
      })
    })
    client.write('first')
    await once(client, 'close')
    expect(order).toEqual(expected)
  },
)
