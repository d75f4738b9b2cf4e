import { ok } from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { Duplex } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { connect, TcpListener } from 'putnext/net'
import { startLab } from 'putnext/sim'
import { freemsg } from 'putnext/streams'
import { flat } from 'putnext/testing'
import { certifiedKeyOf, enableTrust, HeldCredentials, HostRandom, issueKey, makeRoot } from 'putnext/trust'

export const labs = {
  eavesdropper: '../../examples/labs/attacks/1-eavesdropper.yaml',
  replay: '../../examples/labs/attacks/2-replay.yaml',
}
export const opening = { filter: { kinds: ['call', 'trust', 'service', 'fault', 'finding'] } }

const PORT = 7_000
const ORDERS = ['pay 10 to the baker.', 'pay 20 to the grocer.', 'pay 10 to the baker.']
const HEADER_BYTES = 5
/** Most turns of Node's event loop that a step of the conversation needs. */
const TURNS_MAX = 1_000

/** HKDF-Expand-Label of RFC 8446 §7.1, for up to 32 bytes. */
function expand(secret, label, length) {
  const name = Buffer.from(`tls13 ${label}`)
  const info = Buffer.from([0, length, name.length, ...name, 0, 1])
  return createHmac('sha256', secret).update(info).digest().subarray(0, length)
}

/** Starts a bank with Putnext's TLS. @returns its root certificate, and the texts that it accepts */
function openBank({ runtime }) {
  const options = { nowMs: Date.now(), random: new HostRandom() }
  const root = makeRoot('school', options)
  const own = certifiedKeyOf(issueKey(root, { kind: 'host', name: 'bank.example' }, options))
  const credentials = new HeldCredentials({ roots: root.chain, own, wallMs: Date.now })
  const trust = enableTrust(runtime, credentials)
  const bank = { root: credentials.roots, seal: null, accepted: '' }
  const listener = TcpListener.open(runtime, { port: PORT })
  listener.onConnection = () => {
    const connection = listener.accept()
    bank.seal = trust.seal(connection.stream, { role: 'server', allowsAnonymous: true })
    connection.onReadable = () => {
      for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
        bank.accepted += Buffer.from(flat(mp))
        freemsg(mp)
      }
    }
  }
  return bank
}

/**
 * Alice orders with Node's own TLS, which can write its keys to a log. Mallory holds her records back, and sends those
 * that `meddle` returns. The student's receiver gets the same, and must accept just what the bank does.
 * @param count - orders that the bank accepts
 */
async function compare({ makeReceiver }, meddle, count, advice) {
  const { world, lab } = await startLab({ nodes: { mallory: {}, bank: {} }, links: ['mallory -- bank'] })
  const until = async isDone => {
    for (let turns = 0; !isDone(); turns++) {
      ok(turns < TURNS_MAX, "the check's own conversation stands still")
      await world.run(1)
      await setImmediate()
    }
  }
  const bank = openBank(lab.node('bank'))
  const toBank = connect(lab.node('mallory'), { host: '10.77.2.2', port: PORT, noDelay: true }).on(
    'error',
    () => {},
  )
  let pass = bytes => toBank.write(bytes)
  const write = (bytes, _, done) => {
    pass(Buffer.from(bytes))
    done()
  }
  const socket = new Duplex({ read() {}, write })
  toBank.on('data', bytes => socket.push(bytes))
  const alice = connectTls({
    socket,
    ca: bank.root,
    servername: 'bank.example',
    ciphers: 'TLS_AES_128_GCM_SHA256',
  })
  let secret
  alice.on('error', () => {})
  alice.on('keylog', line => {
    const [name, , hex] = `${line}`.trim().split(' ')
    if (name === 'CLIENT_TRAFFIC_SECRET_0') secret = Buffer.from(hex, 'hex')
  })
  await until(() => bank.seal?.isSealed)
  const recorded = []
  pass = record => recorded.push(record)
  for (const [at, order] of ORDERS.entries()) {
    alice.write(order)
    await until(() => recorded.length > at)
  }
  alice.destroy()

  const open = makeReceiver({ key: expand(secret, 'key', 16), iv: expand(secret, 'iv', 12) })
  let yours = ''
  for (const record of meddle(recorded)) {
    toBank.write(record)
    await setImmediate()
    await world.run(10)
    yours += open(Buffer.from(record)) ?? ''
  }
  toBank.destroy()
  const isAsKnown = bank.accepted === ORDERS.slice(0, count).join('')
  ok(isAsKnown, `the check is wrong: Putnext's TLS accepted "${bank.accepted}"`)
  ok(yours === bank.accepted, `you accepted "${yours}", and Putnext's TLS "${bank.accepted}": ${advice}`)
}

function changed(record, at, mask) {
  const copy = Buffer.from(record)
  copy[at] ^= mask
  return copy
}

export const checks = {
  'orders arrive': exercise =>
    compare(
      exercise,
      records => records,
      3,
      'each record has the next number, and its header counts for its tag',
    ),

  // Without the key, one bit turns the encrypted "1" into a "9".
  'a changed order is refused': exercise =>
    compare(
      exercise,
      ([first]) => [changed(first, HEADER_BYTES + 'pay '.length, 8)],
      0,
      'encryption hides a text, and only the tag shows a change',
    ),

  'a repeated order counts once': exercise =>
    compare(exercise, ([first]) => [first, first], 1, 'a copy has a good tag, but only under its old number'),

  'a missing order is noticed': exercise =>
    compare(exercise, ([first, , third]) => [first, third], 1, 'try no other number than the next one'),

  'a made-up record ends the conversation': exercise =>
    compare(
      exercise,
      ([first, second, third]) => [first, Buffer.from([23, 3, 3, 0, 2, 1, 2]), second, third],
      1,
      'accept nothing after a bad record, or Mallory could go on guessing',
    ),
}
