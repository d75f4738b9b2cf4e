// Programs that use a store of three nodes while these fail. Told to stop, they say what is wrong with what they were answered.

import { Prng } from '../../../dist/base/prng.js'
import { kernelHost } from '../../../dist/kernel/index.js'
import { Clients } from '../../../dist/sim/campaign/clients.js'
import { judgeHistory } from '../../../dist/sim/campaign/judge.js'
import { Recorder } from '../../../dist/sim/checkers/recorder.js'

const [seed, ...addresses] = process.argv.slice(2)
const endpoints = addresses.map(address => ({ address, port: 7379 }))
const recorder = new Recorder(() => Math.round(performance.now() * 1_000))
const random = new Prng(Number(seed))
const clients = new Clients({ recorder, random, stores: [{ name: 'shared', endpoints, isWaiting: true }] })
// With options, each call gives a host of its own.
const hosts = [kernelHost({}), kernelHost({})]
for (const host of hosts) clients.begin(host)

/** Operations that were answered. */
const answered = () => recorder.events.filter(({ type }) => type === 'ok').length

process.on('message', async what => {
  if (what === 'stop') {
    clients.stop()
    await clients.finish(hosts)
    process.send?.({ answered: answered(), problems: judgeHistory(recorder.events) })
  } else process.send?.({ answered: answered(), problems: [] })
})
process.on('disconnect', () => process.exit(0))
