// Commits over the two stores of raft.yaml, as soon as the first is founded. A service has its node's certificate.
import { setTimeout as delay } from 'node:timers/promises'
import { transactTogether } from 'putnext/commit'
import type { SocketHost } from 'putnext/rpc'
import { connectStore, type StoreClient } from 'putnext/store'

async function commit(host: SocketHost): Promise<void> {
  const stores: StoreClient[] = []
  try {
    for (const address of ['10.77.1.2', '10.77.3.2']) stores.push(await connectStore(host, { address }))
    await transactTogether([stores[0]!, stores[1]!], (order, payment) => {
      order.put('order', 'placed')
      payment.put('order', 'paid')
    })
  } finally {
    for (const store of stores) await store.close()
  }
}

export default {
  start(_: unknown, { host }: { host: SocketHost }) {
    const closed = new AbortController()
    const attempt = (): Promise<void> =>
      commit(host).catch(() => delay(200, null, closed).then(attempt, () => {}))
    void attempt()
    return { close: () => closed.abort() }
  },
}
