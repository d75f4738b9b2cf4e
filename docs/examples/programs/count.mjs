// Calls the service "counter" by its name, wherever it runs: one call after the other, while it moves. See docs/distributed/cluster-services.md#move-a-service.
//   node docs/examples/programs/count.mjs counter/caller 1000
import { attach } from 'putnext/ipc'
import { Names } from 'putnext/naming'
import { programPortPath } from 'putnext/node'
import { callByName } from 'putnext/objects'
import { RpcError } from 'putnext/rpc'
import { connectStore } from 'putnext/store'
import { add } from './counter.mjs'

const [node = 'counter/caller', times = '1000', keeper = '10.5.0.1'] = process.argv.slice(2)
const host = await attach(programPortPath(node))
const store = await connectStore(host, { address: keeper })
const names = new Names(store, host.runtime)

const { program, version } = add
const counter = callByName(host, names, 'counter', { program, version, atMostOnce: 'required' })
try {
  for (let done = 0, total; done < Number(times); done++) {
    total = await counter.call(add, 1)
    if (done % 100 === 0 || done === Number(times) - 1) console.log(`the total is ${total}`)
  }
} catch (error) {
  if (!(error instanceof RpcError)) throw error
  const known = error.mayHaveRun ? 'the call may have run, or not' : 'the call did not run'
  console.error(`${known}: ${error.message}`)
  process.exitCode = 1
}

counter.close()
await names.close()
await store.close()
await host.close()
