/** A hash of every header and its time, in a transfer with loss, reordering, ECN marks, an outage and pauses. */
import { createHash } from 'node:crypto'
import type { Tcp } from '../../../../src/stack/inet/tcp/tcp.ts'
import { type Packet, Pair, Receiver, Sender } from './pair.ts'

/** @param seed - its bits also choose the options and the link @param prepare - called for the sending core */
export function traceHash(congestion: string, seed: number, prepare?: (tcp: Tcp) => void): string {
  const hash = createHash('sha256')
  // The clock of 32 bits wraps on the way.
  const startUs = 2 ** 31 - 1_000_000
  const drop = ({ bytes }: Packet): boolean => {
    hash.update(`${pair.nowUs} ${bytes.length}`).update(bytes.subarray(0, 32))
    return Math.floor((pair.nowUs - startUs) / 500_000) === 3
  }
  const bit = (n: number): 0 | 1 => ((seed >> n) & 1) as 0 | 1
  const queue = { bitsPerSecond: 10e6, queueBytes: 60_000, markBytes: 20_000 }
  const pair: Pair = new Pair({
    seed,
    startUs,
    arenaBytes: 8 << 20,
    link: { ...queue, delayMs: 30, cut: true, loss: 0.01, reorder: 0.02 * bit(0), reorderMs: 25, drop },
    settings: { sack: bit(1), ecn: bit(2) ? 2 : 0, pacing: bit(3) },
    connection: { congestion },
  })
  prepare?.(pair.a.tcp)
  const { client, server } = pair.connect()
  for (const pauseMs of [450, 3_000, 0]) {
    const [sender, receiver] = [new Sender(pair.a, client, 400_000), new Receiver(pair.b, server)]
    pair.onStep = () => {
      sender.step()
      receiver.step()
    }
    pair.run(600_000, () => receiver.got === sender.total)
    pair.run(pauseMs)
  }
  pair.finish()
  return hash.digest('hex').slice(0, 12)
}
