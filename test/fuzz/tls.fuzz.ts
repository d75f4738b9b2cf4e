/** The module `tls` with both engines: any bytes as a handshake, and any bytes between the records of a connection. */

import type { TlsTrust } from '../../src/distributed/trust/tls/enable.ts'
import { assert } from '../../src/stack/base/errors.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { messageFrom } from '../../src/stack/streams/mblk/pullup.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import type { Stream } from '../../src/stack/streams/stream.ts'
import { ENGINES, type Engine, type RecordedEnd, TlsSite } from '../support/tls-pair.ts'
import { TestAuthority } from '../support/trust.ts'
import type { FuzzTarget } from './target.ts'

const credentials = new TestAuthority().credentials('n1')

class FuzzSite extends TlsSite {
  readonly own: TlsTrust = this.trust(credentials)

  /** Sends bytes below the module `tls`, if the stream has one, in parts of random length. */
  inject(stream: Stream, input: Uint8Array, random: Random): void {
    const q = (stream.modules.includes('tls') ? stream.find('tls') : stream.top).other
    for (let at = 0; at < input.length && stream.poll().error === null;) {
      const end = Math.min(input.length, at + 1 + Math.floor(random.unit() * input.length))
      putnext(q, messageFrom(this.test.arena, input, at, end, 'edge')!)
      this.run(1)
      at = end
    }
  }

  /** Closes both ends, and checks that no module threw and no block is left. */
  end(...ends: readonly RecordedEnd[]): void {
    for (const { tcp } of ends) tcp.abort()
    this.run(1)
    const fault = this.test.events.splice(0).find(({ level }) => level === 'error')
    assert(fault === undefined, fault?.text ?? '')
    this.test.arena.assertWhole()
  }
}

/** The first flights of a real client and a real server. */
function flights(site: FuzzSite): Uint8Array[] {
  const calling = site.pair(site.own, null, { client: { protocols: ['sunrpc'], serverName: 'n1' } })
  site.run()
  const serving = site.pair(null, site.own)
  serving.client.send(calling.server.received)
  site.run()
  site.end(calling.client, calling.server, serving.client, serving.server)
  return [calling.server.received, serving.client.received]
}

function targetsOf(engine: Engine): FuzzTarget[] {
  const site = new FuzzSite(engine)
  const alert = Uint8Array.of(21, 3, 3, 0, 2, 1, 0)
  return [
    {
      name: `tls-handshake-${engine}`,
      seeds: [...flights(site), alert, Buffer.from('GET / HTTP/1.1\r\n\r\n')],
      run(input, random) {
        // The sixth byte is the type of the first handshake message: 2 is a ServerHello.
        const isForClient = input[5] === 2
        const { client, server } = isForClient
          ? site.pair(site.own, null)
          : site.pair(null, site.own, { server: { protocols: ['sunrpc'] } })
        const [sender, tested] = isForClient ? [server, client] : [client, server]
        site.inject(sender.tcp.stream, input, random)
        site.run(12_000)
        assert(!tested.seal!.isSealed && tested.received.length === 0, 'bytes without a key seal nothing')
        assert(tested.error !== null, 'the handshake ends within its deadline')
        site.end(client, server)
        return tested.error.message
      },
    },
    {
      name: `tls-records-${engine}`,
      seeds: [
        Buffer.concat([Buffer.of(23, 3, 3, 0, 20), Buffer.alloc(20)]),
        alert,
        Uint8Array.of(20, 3, 3, 0, 1, 1),
      ],
      run(input, random) {
        const { client, server } = site.pair(site.own, site.own, { early: 'true' })
        site.run(1)
        site.inject(client.tcp.stream, input, random)
        client.tcp.close()
        site.run(3_000)
        assert(String(server.received) === 'true', 'only the data of the peer arrives')
        site.end(server)
        return server.error?.message
      },
    },
  ]
}

export const targets: readonly FuzzTarget[] = ENGINES.flatMap(targetsOf)
