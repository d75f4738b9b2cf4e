import { ok } from 'node:assert/strict'
import { destination, UdpEndpoint } from 'putnext/dgram'
import { makeWire } from 'putnext/driver'
import { InetStack } from 'putnext/inet'
import { freemsg, Stream } from 'putnext/streams'
import { chainOf, flat, insertBetween, makeRig, makeTestRuntime } from 'putnext/testing'

export const lab = 'lab.yaml'
export const opening = { plumbing: 'old', filter: { kinds: ['service', 'fault'] } }

/** A stack takes a module off when it throws. This keeps the error, so that the check can show it. */
function watched(echo) {
  const errors = []
  const put = (q, mp) => {
    try {
      echo.read.put(q, mp)
    } catch (error) {
      errors.push(error)
    }
  }
  const rethrow = () => {
    if (errors.length > 0) throw errors[0]
  }
  return { module: { ...echo, read: { put } }, rethrow }
}

/** An IPv4 packet from 10.0.0.1:4000 to 10.0.0.2, or its answer. The checksums are left out. */
function packetOf({ protocol = 17, port = 7, options = [], isAnswer = false }) {
  const [from, to] = isAnswer ? [2, 1] : [1, 2]
  const ports = [
    [4000 >> 8, 4000 & 0xff],
    [port >> 8, port & 0xff],
  ]
  const head = [0x45 + options.length / 4, 0, 0, 30 + options.length, 0, 1, 0, 0, 64, protocol, 0, 0]
  const udp = [...(isAnswer ? ports.reverse() : ports).flat(), 0, 10, 0, 0, 104, 105]
  return Buffer.from([...head, 10, 0, 0, from, 10, 0, 0, to, ...options, ...udp])
}

/** Hands the module one packet, and returns the packets that it sent up and down. */
function feed({ echo }, packet) {
  const rig = makeRig(makeTestRuntime())
  const { module, rethrow } = watched(echo)
  insertBetween(rig, module, {})
  rig.bottom.send(chainOf(rig.test.arena, packet))
  rethrow()
  const [up, down] = [rig.top, rig.bottom].map(end => end.got.map(mp => Buffer.from(flat(mp)))[0])
  return { up, down }
}

function expectAnswer(exercise, options, hint) {
  const { down } = feed(exercise, packetOf({ options }))
  ok(down !== undefined, `a datagram for port 7 got no answer: ${hint}`)
  const wanted = packetOf({ options, isAnswer: true })
  const hasAddresses = down.subarray(12, 20).equals(wanted.subarray(12, 20))
  ok(hasAddresses, 'the answer must go from 10.0.0.2 to 10.0.0.1: swap the addresses, four bytes each')
  ok(down.equals(wanted), 'the answer must go from port 7 to port 4000, and all else must stay as it is')
}

export const checks = {
  'a datagram for port 7 is turned into its answer': exercise =>
    expectAnswer(exercise, [], 'return true for it'),

  'an IP header may be longer than 20 bytes': exercise =>
    expectAnswer(exercise, [1, 1, 1, 0], 'this one has IP options, so its UDP header begins at byte 24'),

  'all other packets go on to IP as they are': exercise => {
    const ipv6 = packetOf({}).fill(0x65, 0, 1)
    const others = {
      'a datagram for port 53': packetOf({ port: 53 }),
      'a datagram for port 263, whose low byte is 7,': packetOf({ port: 263 }),
      'a datagram from port 7': packetOf({ isAnswer: true }),
      'a TCP segment for port 7': packetOf({ protocol: 6 }),
      'a packet with the version 6': ipv6,
    }
    for (const [name, packet] of Object.entries(others)) {
      const { up } = feed(exercise, packet)
      ok(up !== undefined, `${name} was answered: return false for it`)
      ok(up.equals(packet), `${name} was changed: decide first, and swap afterwards`)
    }
  },

  'a real stack accepts the answer, with its checksums': ({ echo }) => {
    const { runtime, arena, settle } = makeTestRuntime()
    const [near, far] = makeWire()
    new InetStack(runtime).attachLink(Stream.open(runtime, near), { name: 'w0', addresses: ['10.0.0.1/24'] })
    // The far end has no IP at all: only the student's procedure can answer.
    const { module, rethrow } = watched(echo)
    Stream.open(runtime, far).push(module)
    settle()
    const client = UdpEndpoint.open(runtime, { bind: { port: 4000 } })
    let answer = ''
    client.onMessage = mp => {
      answer = Buffer.from(flat(mp)).toString()
      freemsg(mp)
    }
    client.sendTo(chainOf(arena, Buffer.from('hello')), destination('10.0.0.2', 7))
    settle()
    rethrow()
    ok(answer.endsWith('hello'), 'no answer reached the socket: swap addresses and ports, and change no more')
  },
}
