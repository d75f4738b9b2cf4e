/** Rules for connection modules: two instances talk to each other, and each program must get what the other wrote. */
import { assert } from '../../base/errors.ts'
import { readError } from '../../streams/condition.ts'
import { messageFrom } from '../../streams/mblk/pullup.ts'
import { M_DATA, M_ERROR } from '../../streams/mblk/types.ts'
import { makePrimitive, ORDREL_IND, ORDREL_REQ, primitiveOf } from '../../transport/primitives.ts'
import type { Bench, Check } from './compliance-bench.ts'
import { expectNoFault } from './compliance-cause.ts'
import { connectionDefinition, SHORT_BYTES, sample } from './compliance-peer.ts'
import { flat } from './messages.ts'
import { insertBetween, makeRig, type Probe, type Rig } from './probe.ts'

/** Bytes of the long sample, which exceeds a block. */
const LONG_BYTES = 70_001
/** Largest chunk in the rule that tries every size, in bytes. */
const CHUNK_BYTES_MAX = 1_500
/** Most round trips of one conversation. */
const ROUNDS_MAX = 1_000
const UNSPLIT_BYTES = 65_536
const NAMES = [
  { address: '10.77.1.1', family: 4, port: 40_000 },
  { address: '10.77.1.2', family: 4, port: 7 },
] as const

const ADVICE =
  'if "up" is not meant to undo "down", as in a client, add "peer: false" to the export "compliance"\n' +
  'there, "peer: { ... }" gives the other end its own options, and "message" makes data that the module accepts'

/** The way in which a conversation is cut. */
interface Chunking {
  /** Bytes in each write of the programs, and in each chunk on the wire. */
  readonly write: number
  readonly wire: number
  /** The end comes only after the module has handled the last bytes. */
  readonly endsLater: boolean
}

/** Takes the messages that reached a probe. @throws the error of the module, if it reported one */
function collect(probe: Probe): { bytes: Buffer; isEnded: boolean } {
  const error = probe.got.find(mp => mp.type === M_ERROR)
  if (error !== undefined) throw new Error(`the module reset the connection: ${readError(error).message}`)
  const bytes = Buffer.concat(probe.got.filter(mp => mp.type === M_DATA).map(flat))
  const isEnded = probe.got.some(mp => [ORDREL_IND, ORDREL_REQ].includes(primitiveOf(mp)))
  probe.discard()
  return { bytes, isEnded }
}

/** Sends bytes in chunks, each of which the module handles before the next one comes. @param end - a primitive, or 0 */
function feed({ test }: Bench, probe: Probe, bytes: Buffer, size: number, end: number, cuts: Chunking): void {
  for (let at = 0; at < bytes.length; at += size) {
    if (at > 0) test.settle()
    const isLast = at + size >= bytes.length && end === ORDREL_REQ && !cuts.endsLater
    if (isLast) probe.sending!.next!.state.expectEnd()
    probe.send(messageFrom(test.arena, bytes, at, Math.min(at + size, bytes.length), 'stack')!)
  }
  if (cuts.endsLater) test.settle()
  if (end !== 0) probe.send(makePrimitive(test.arena, end)!)
  test.settle()
}

function openEnd(bench: Bench, at: number): Rig {
  const { open, peer } = bench.options
  const isClient = (at === 0) === (bench.options.isClient ?? true)
  const rig = makeRig(bench.test, { isClient })
  const [local, remote] = isClient ? NAMES : NAMES.toReversed()
  Object.assign(rig.bottom, { local, remote })
  insertBetween(rig, bench.info, at === 0 || peer === true ? open : (peer ?? open))
  return rig
}

/** Carries bytes both ways until the modules are quiet. @returns the most bytes that it carried at once */
function pump(bench: Bench, ends: readonly Rig[], cuts: Chunking): number {
  let most = 0
  for (let round = 0; ends.some(({ bottom }) => bottom.got.length > 0); round++) {
    assert(round < ROUNDS_MAX, `the two ends still answer each other after ${ROUNDS_MAX} round trips`)
    for (const [at, { bottom }] of ends.entries()) {
      const { bytes, isEnded } = collect(bottom)
      most = Math.max(most, bytes.length)
      feed(bench, ends[1 - at]!.bottom, bytes, cuts.wire, isEnded ? ORDREL_IND : 0, cuts)
    }
  }
  return most
}

function expectData({ top }: Rig, wanted: Buffer): void {
  const { bytes, isEnded } = collect(top)
  assert(isEnded, 'the end of the data does not arrive; a handshake may be stuck')
  if (bytes.equals(wanted)) return
  const differs = wanted.findIndex((byte, at) => byte !== bytes[at])
  const from = differs < 0 ? wanted.length : differs
  throw new Error(
    `${wanted.length} bytes were written and ${bytes.length} arrived; they differ from byte ${from}`,
  )
}

/** Both programs write and end. @returns as {@link pump} */
function runExchange(bench: Bench, data: Buffer, cuts: Chunking): number {
  const ends = [openEnd(bench, 0), openEnd(bench, 1)]
  try {
    bench.test.settle()
    // Without `isReady` a program's end would not wait, and could cut off the answer to a greeting.
    const greeting = connectionDefinition(bench.info)!.isReady ? 0 : pump(bench, ends, cuts)
    for (const { top } of ends) feed(bench, top, data, cuts.write, ORDREL_REQ, cuts)
    const most = pump(bench, ends, cuts)
    const fault = bench.test.events.find(({ level }) => level === 'error')
    assert(fault === undefined, `the module failed: ${fault?.text.split('\n', 2).join('\n')}`)
    // One end's error leaves the other without data, so the error is the cause to report.
    for (const end of ends.toSorted((a, b) => Number(hasError(b)) - Number(hasError(a))))
      expectData(end, data)
    for (const { stream } of ends) stream.close()
    return Math.max(greeting, most)
  } catch (cause) {
    const describeChunks = (size: number): string =>
      size === UNSPLIT_BYTES ? 'whole' : `in pieces of ${size}`
    const end = cuts.endsLater ? 'a later end (downEnd, upEnd)' : 'the end right behind them (isLast)'
    const description = `${data.length} bytes, written ${describeChunks(cuts.write)} and received ${describeChunks(cuts.wire)}, with ${end}`
    expectNoFault(bench.test, () => description)
    throw new Error(`${description}: ${(cause as Error).message}\n${ADVICE}`, { cause })
  }
}

const hasError = ({ top }: Rig): boolean => top.got.some(mp => mp.type === M_ERROR)

export const connectionRules: Readonly<Record<string, Check>> = {
  'its peer gets the data that was written, in pieces of every size': bench => {
    const data = sample(bench, SHORT_BYTES)
    for (let wire = 1, most = 1; wire <= Math.min(most, CHUNK_BYTES_MAX); wire++)
      most = runExchange(bench, data, { write: UNSPLIT_BYTES, wire, endsLater: false })
  },

  'its peer gets short, long and no data, whenever the end comes': bench => {
    const [short, long] = [sample(bench, SHORT_BYTES), sample(bench, LONG_BYTES)]
    for (const endsLater of [false, true]) {
      for (const write of [1, 7, 64, UNSPLIT_BYTES])
        runExchange(bench, short, { write, wire: UNSPLIT_BYTES, endsLater })
      runExchange(bench, short, { write: 64, wire: 5, endsLater })
      for (const size of [1_460, UNSPLIT_BYTES])
        runExchange(bench, long, { write: size, wire: size, endsLater })
    }
    runExchange(bench, Buffer.alloc(0), { write: UNSPLIT_BYTES, wire: UNSPLIT_BYTES, endsLater: true })
  },
}
