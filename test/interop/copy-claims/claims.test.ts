/** Compares the manual's claims about copies, and the stack's counters, with the profiler's independent count. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import type { CopyProfile } from '../../../src/tools/copies/profile.ts'
import { CopyProfiler, profilerProblem } from '../../../src/tools/copies/profiler.ts'

const MIB = 1024 * 1024
const DATAGRAM_BYTES_MAX = 65_000
const SIZES = [64, 1_024, 2_500, 4_096, 8_192, DATAGRAM_BYTES_MAX, MIB]
/** Copies per byte that are allowed for headers, and for the work of Node itself. */
const TOLERANCE = 0.05

/** V8's compilers copy their code, which would outweigh these short transfers. */
const QUIET_V8 = ['--no-opt', '--no-maglev', '--no-sparkplug', '--no-lazy', '--no-flush-bytecode']

/** Protocol, sending call, and the copies per byte that the manual claims at each end. `sr` is a user's transport. */
const CLAIMS = [
  ['tcp', 'putmsg', 0],
  ['tcp', 'sendOwned', 0],
  ['tcp', 'writeOwned', 0],
  ['tcp', 'write', 1],
  ['sr', 'putmsg', 0],
  ['sr', 'sendOwned', 0],
  ['sr', 'write', 1],
  ['udp', 'sendTo', 0],
  ['udp', 'sendOwned', 0],
  ['udp', 'send', 1],
] as const

/** Bytes that arrived, and bytes that each node's counters show as copied. */
interface Outcome {
  readonly received: number
  readonly bySender: number
  readonly byReceiver: number
}

/** V8's garbage collector moves objects at any time. The bytes of buffers are not among them. */
const COLLECTOR = /v8::internal::.*(Scaveng|Evacuat|Migrat)/

const copiedBytes = ({ places }: CopyProfile): number =>
  places.reduce((sum, { name, bytes }) => (COLLECTOR.test(name) ? sum : sum + bytes), 0)

/** The three places that copied most between two readings. */
function largestBetween(before: CopyProfile, after: CopyProfile): string {
  const bytes = new Map<string, number>()
  for (const place of after.places) bytes.set(place.name, (bytes.get(place.name) ?? 0) + place.bytes)
  for (const place of before.places) bytes.set(place.name, bytes.get(place.name)! - place.bytes)
  return [...bytes]
    .sort((one, other) => other[1] - one[1])
    .slice(0, 3)
    .join('; ')
}

const reason = missing('shim', 'namespaces', 'tun') || (profilerProblem() ?? '')

describe.skipIf(reason !== '')(titleWithSkipReason('copies over TUN devices', reason), () => {
  let profiler: CopyProfiler
  let child: ChildProcess
  let exited: Promise<unknown>

  async function ask(request: object): Promise<Outcome> {
    child.send(request)
    const answer = await Promise.race([once(child, 'message'), exited.then(() => null)])
    if (answer === null) throw new Error('transfers.mjs has exited')
    return answer[0]
  }

  beforeAll(() => {
    profiler = new CopyProfiler({ shortestBytes: 256 })
    const env = profiler.environment(process.env)
    child = fork('test/interop/copy-claims/transfers.mjs', { env, execArgv: QUIET_V8 })
    exited = once(child, 'exit')
  })

  afterAll(async () => {
    child.kill()
    await exited
    profiler.close()
  })

  describe.each([
    { offload: 'auto', isLossy: false },
    { offload: 'auto', isLossy: true },
    { offload: 'off', isLossy: false },
    { offload: 'off', isLossy: true },
  ])('offload $offload, loss $isLossy', network => {
    beforeAll(async () => void (await ask(network)))

    it.each(CLAIMS)('%s: %s makes %i copies at each end', async (protocol, call, claimed) => {
      let after = profiler.read()
      let allReceived = 0
      for (const size of SIZES.filter(each => protocol !== 'udp' || each <= DATAGRAM_BYTES_MAX)) {
        const count = Math.min(256, Math.ceil(MIB / 4 / size))
        const sent = count * size
        const before = after
        const { received, bySender, byReceiver } = await ask({ protocol, call, size, count })
        after = profiler.read()
        allReceived += received
        const seen = copiedBytes(after) - copiedBytes(before)
        const expectNear = (what: string, bytes: number, expected: number): void =>
          expect.soft(Math.abs(bytes - expected) / sent, `${what}, ${size} bytes`).toBeLessThan(TOLERANCE)

        if (protocol === 'udp' && network.isLossy) expect(received).toBeLessThanOrEqual(sent)
        else expect(received).toBe(sent)
        expectNear("the receiver's counters", byReceiver, claimed * received)
        if (protocol === 'tcp' && size <= 512) {
          // TCP gathers short writes. How many depends on when the ACKs arrive.
          expect(bySender / sent - claimed).toBeGreaterThan(0.5)
          expect(bySender / sent - claimed).toBeLessThan(1 + TOLERANCE)
        } else expectNear("the sender's counters", bySender, claimed * sent)
        if (size < 1_024) continue
        expectNear(
          `the profiler (${largestBetween(before, after)}) against the counters`,
          seen,
          bySender + byReceiver,
        )
        expectNear('the profiler against the claim', seen, claimed * (sent + received))
      }
      expect(allReceived).toBeGreaterThan(MIB / 2)
    })
  })
})
