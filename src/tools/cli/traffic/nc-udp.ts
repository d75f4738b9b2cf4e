/** `putnext nc -u`: datagrams between stdin, stdout and a node's own stack. */
import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import { DatagramReader, frameDatagram } from '../../../node/control/datagram-frames.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, UsageError } from '../exit-codes.ts'
import { chooseAddress, parsePort } from '../remote/dial.ts'
import { nodeClient } from '../remote/node-target.ts'

const IDLE_MS = 1_000
/** Largest UDP payload in an IPv4 datagram. */
const DATAGRAM_BYTES_MAX = 65_507

export const ncUdp: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  for (const option of ['keep', 'scan']) if (args.flag(option)) throw new UsageError(`--${option} is for TCP`)
  const { socket, port } = await nodeClient(invocation).datagrams(await buildQuery(invocation))
  out.detail(`port ${port}`)
  signal.addEventListener('abort', () => socket.destroy(), { once: true })
  const counts = { sent: 0, received: 0 }
  const stopWaiting = out.waiting(
    args.flag('listen') ? `waiting for datagrams to port ${port}` : 'waiting for an answer',
  )
  /** Ends the command once stdin has ended and no datagram has arrived for a while. */
  let idleTimer: NodeJS.Timeout | undefined
  socket.on('error', () => {})
  const received = receive(invocation, socket, counts, () => {
    stopWaiting()
    idleTimer?.refresh()
  })
  // Do not await stdin, which may never end. The command ends when the socket closes.
  void send(invocation, socket, counts).then(() => {
    if (!args.flag('listen')) idleTimer = setTimeout(() => socket.destroy(), args.number('wait') ?? IDLE_MS)
  })
  await received
  stopWaiting()
  clearTimeout(idleTimer)
  out.report({ port, ...counts })
  return EXIT_DONE
}

async function buildQuery(invocation: Invocation): Promise<Record<string, string | number>> {
  const { args } = invocation
  const words = args.list('WHERE')
  if (args.flag('listen')) {
    if (words.length !== 1) throw new UsageError('with -l give only a PORT')
    return { port: parsePort(words[0]), ...(args.flag('ipv6') ? { address: '::' } : {}) }
  }
  if (words.length !== 2) throw new UsageError('give HOST and PORT, and nothing else')
  const own = args.number('port')
  const to = await chooseAddress(nodeClient(invocation), words[0]!, null, args.flag('ipv6') ? 6 : 0)
  return { to, toPort: parsePort(words[1]), ...(own === undefined ? {} : { port: own }) }
}

interface Counts {
  sent: number
  received: number
}

async function send({ host, signal }: Invocation, socket: Duplex, counts: Counts): Promise<void> {
  for await (const chunk of host.stdin as AsyncIterable<Buffer>) {
    for (let at = 0; at < chunk.length; at += DATAGRAM_BYTES_MAX) {
      if (socket.destroyed || signal.aborted) return
      counts.sent++
      const data = chunk.subarray(at, at + DATAGRAM_BYTES_MAX)
      if (!socket.write(frameDatagram(data))) await once(socket, 'drain').catch(() => {})
    }
  }
}

async function receive(
  { out }: Invocation,
  socket: Duplex,
  counts: Counts,
  onDatagram: () => void,
): Promise<void> {
  const reader = new DatagramReader()
  try {
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      for (const data of reader.push(chunk)) {
        counts.received++
        onDatagram()
        // With --json, stdout is for the document alone.
        if (!out.json) await out.bytes(data)
      }
    }
  } catch {
    // The read fails once we close the socket, after an idle timeout or an interrupt.
  }
}
