// Runs one probe, so that its errors, its leftovers and its hanging do not reach the next one.
import dgram from 'node:dgram'
import dns from 'node:dns'
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'

/** Time after which a probe counts as hanging, in ms. */
const HANG_MS = Number(process.env.PROBE_HANG_MS ?? 30_000)

/** `dgramOfDns` makes the sockets that `dns` can reach. */
export const NODE_MODULES = { net, dgram, dns, tls, http, https, http2, dgramOfDns: dgram }

export const thrown = error => ({ threw: error?.code ?? String(error), detail: String(error?.stack) })

/** @returns `{ value }`, `{ threw, detail }` or `{ hung: true }` */
export async function runProbe(probe, modules) {
  const cleanups = []
  let finish
  const finished = new Promise(resolve => (finish = resolve))
  const onUncaught = error => finish(thrown(error))
  process.on('uncaughtException', onUncaught).on('unhandledRejection', onUncaught)
  const timer = setTimeout(finish, HANG_MS, { hung: true }).unref()
  const run = async () => JSON.parse(JSON.stringify((await probe.run(toolsOf(modules, cleanups))) ?? null))
  run().then(value => finish({ value }), onUncaught)
  const outcome = await finished
  clearTimeout(timer)
  // A probe may end within a read. If an HTTP/2 session is destroyed there, Node goes on to use freed memory.
  await new Promise(resolve => setImmediate(resolve))
  for (const cleanup of cleanups.reverse())
    try {
      cleanup()
    } catch {
      // The probe has closed it already.
    }
  for (let turn = 0; turn < 5; turn++) await new Promise(resolve => setImmediate(resolve))
  process.off('uncaughtException', onUncaught).off('unhandledRejection', onUncaught)
  return outcome
}

function toolsOf(modules, cleanups) {
  const defer = cleanup => void cleanups.push(cleanup)
  const own = thing => {
    defer(() => {
      thing.on('error', () => {})
      if (thing.destroy) thing.destroy()
      else thing.close()
    })
    return thing
  }
  const listen = async (server, options = {}) => {
    own(server).on('connection', own)
    await once(server.listen({ port: 0, host: '127.0.0.1', ...options }), 'listening')
    return server.address().port
  }
  return { ...modules, defer, own, listen, closedPort: Number(process.env.PROBE_CLOSED_PORT) }
}
