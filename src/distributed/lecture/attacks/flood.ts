/** An attacker opens connections until a server has no room for other clients. */
import { delay } from '../../../stack/base/delay.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { PORT } from '../fallacies/scene.ts'
import type { Attack } from './bank.ts'

/** Connections that the bank serves at once. */
const BANK_CONNECTIONS_MAX = 64
const FLOOD_CONNECTIONS = 500
/** Time for all handshakes, in ms. */
const SETTLE_MS = 500

export const flood: Attack = {
  plan: `opens ${FLOOD_CONNECTIONS} connections, and sends nothing`,
  async play({ nodes: [client, attacker, bank], addresses }) {
    const served: TcpConnection[] = []
    const listener = TcpListener.open(bank.runtime, { port: PORT })
    listener.onConnection = () => {
      for (let next = listener.accept(); next !== null; next = listener.accept())
        if (served.length < BANK_CONNECTIONS_MAX) served.push(next)
        else next.abort()
    }
    const bankPort = { address: addresses[2]!, port: PORT }
    const calls = Array.from({ length: FLOOD_CONNECTIONS }, () =>
      TcpConnection.connect(attacker.runtime, bankPort),
    )
    await delay(bank.runtime, SETTLE_MS)
    const held = served.length
    calls.push(TcpConnection.connect(client.runtime, bankPort))
    await delay(bank.runtime, SETTLE_MS)
    const isServed = served.length > held
    listener.close()
    for (const connection of [...calls, ...served]) connection.abort()
    const text = `she holds ${held} of ${BANK_CONNECTIONS_MAX} tellers, and ${client.name} is ${isServed ? 'served' : 'not served'}`
    return { succeeded: !isServed, text }
  },
}
