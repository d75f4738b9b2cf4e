// The name of this file puts its probe first, when no other probe has left anything that keeps the process running.
import { once } from 'node:events'
import { HERE, pair } from './connections.mjs'

/** Resolves to true if something keeps the program running for a moment. */
const staysAlive = () =>
  new Promise(resolve => {
    const ends = () => setImmediate(resolve, false)
    process.once('beforeExit', ends)
    setTimeout(() => process.off('beforeExit', ends) && resolve(true), 20).unref()
  })

export default [
  {
    title: 'ref and unref decide whether a socket keeps the program running',
    covers: { 'net.Socket': 'ref unref', 'net.Server': 'ref unref', 'dgram.Socket': 'ref unref' },
    differences: [{ ways: ['services.app', 'simulate'], documented: '`ref`, `unref`', isSkipped: true }],
    async run(tools) {
      const { client, accepted, server } = await pair(tools)
      const udp = tools.own(tools.dgram.createSocket('udp4'))
      await once(udp.bind(0, HERE), 'listening')
      const all = [client, accepted, server, udp]
      const seen = []
      for (const each of all) {
        for (const other of all) other.unref()
        await once(process, 'beforeExit')
        each.ref()
        seen.push(await staysAlive())
      }
      return seen
    },
  },
]
