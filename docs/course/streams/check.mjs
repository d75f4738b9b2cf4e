import { ok } from 'node:assert/strict'
import { getq } from 'putnext/streams'
import {
  insertBetween,
  makeRig,
  makeTestRuntime,
  numberedPacket,
  PROBE_HIWAT,
  packetNumber,
} from 'putnext/testing'

export const lab = 'lab.yaml'
export const opening = { plumbing: 'sender' }

const PACKET_BYTES = 1_028
/** Calls of the student's procedures after which they count as running in a circle. */
const CALLS_MAX = 10_000

/** The student's module on a stream, between a sender and a device that can be blocked. */
function streamWith({ buffer }) {
  const errors = []
  let calls = 0
  // A stream takes a module off when it throws. Keep the error, so that the check can show it.
  const watch = procedure => (q, mp) => {
    try {
      ok(++calls < CALLS_MAX, 'service runs again and again: use putbq and return if the next queue is full')
      procedure(q, mp)
    } catch (error) {
      errors.push(error)
    }
  }
  const rig = makeRig(makeTestRuntime())
  const write = { put: watch(buffer.write.put), service: watch(buffer.write.service) }
  insertBetween(rig, { ...buffer, write }, {})
  const rethrow = () => {
    if (errors.length > 0) throw errors[0]
  }
  let sent = 0
  return {
    sender: rig.top,
    device: rig.bottom,
    send(count) {
      for (let i = 0; i < count; i++) rig.top.send(numberedPacket(rig.test.arena, ++sent, PACKET_BYTES - 28))
      rethrow()
    },
    settle() {
      rig.test.settle()
      rethrow()
    },
    /** Empties the device's queue once. The module's service procedure has not run yet afterwards. */
    makeRoom() {
      const { arriving, got } = rig.bottom
      for (let mp = getq(arriving); mp !== null; mp = getq(arriving)) got.push(mp)
    },
    arrived: () => rig.bottom.got.map(packetNumber).join(' '),
  }
}

/** A stream whose device is full, and whose module holds the rest of 12 messages. */
function blockedStream(exercise) {
  const stream = streamWith(exercise)
  stream.device.blocked = true
  stream.send(12)
  stream.settle()
  return stream
}

const upTo = count => Array.from({ length: count }, (_, index) => index + 1).join(' ')

function expectNoOverflow({ device }, hint) {
  const { count } = device.arriving.zero
  ok(
    count < PROBE_HIWAT + PACKET_BYTES,
    `the device's queue has ${count} bytes, room for ${PROBE_HIWAT}: ${hint}`,
  )
}

export const checks = {
  'with room below, a message passes at once': exercise => {
    const stream = streamWith(exercise)
    stream.send(1)
    ok(stream.arrived() === '1', 'the message did not pass at once: a queue costs time, so try putnext first')
  },

  'a full queue gets no more': exercise =>
    expectNoOverflow(blockedStream(exercise), 'ask canputnext before each putnext'),

  'when there is room again, all messages arrive in order': exercise => {
    const stream = blockedStream(exercise)
    stream.device.unblock()
    stream.settle()
    const hint = 'service must loop, and give back with putbq a message that cannot go on'
    ok(stream.arrived() === upTo(12), `of the messages 1 to 12, these arrived: ${stream.arrived()}; ${hint}`)
  },

  'service stops when the next queue is full again': exercise => {
    const stream = blockedStream(exercise)
    stream.makeRoom()
    stream.settle()
    expectNoOverflow(stream, 'ask canputnext for each message, and not only for the first')
  },

  'a new message does not overtake those that wait': exercise => {
    const stream = blockedStream(exercise)
    stream.makeRoom()
    stream.send(1)
    stream.device.unblock()
    stream.settle()
    const hint = 'while q.first is not null, a new message has to queue too'
    ok(stream.arrived() === upTo(13), `the messages arrived as ${stream.arrived()}: ${hint}`)
  },

  'the sender is stopped, and goes on later': exercise => {
    const stream = blockedStream(exercise)
    stream.send(12)
    stream.settle()
    ok(
      !stream.sender.canSend(),
      "the sender is never stopped: keep messages on the module's queue, with putq",
    )
    stream.device.unblock()
    stream.settle()
    ok(stream.sender.canSend(), 'the sender stays stopped: service must empty the queue')
  },
}
