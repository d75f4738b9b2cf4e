import { ok } from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { TcpConnection, TcpListener } from 'putnext/net'
import { startLab } from 'putnext/sim'
import {
  certifiedKeyOf,
  enableTrust,
  HeldCredentials,
  HostRandom,
  issueKey,
  makeAuthority,
  makeRoot,
} from 'putnext/trust'

export const labs = {
  expiry: 'lab.yaml',
  impostor: '../../examples/labs/attacks/3-man-in-the-middle.yaml',
}
export const opening = { filter: { kinds: ['trust', 'service', 'fault', 'finding'] } }

const BANK = 'bank.example'
const PORT = 7_000
const DAY_MS = 86_400_000
const NOW_MS = Date.UTC(2030, 0, 1)
const onDay = day => ({ nowMs: NOW_MS + day * DAY_MS, random: new HostRandom() })

const root = makeRoot('school', onDay(-7))
const authority = makeAuthority(root, 'school authority', onDay(-7))
const issue = (issuer, name, day = 0) => issueKey(issuer, { kind: 'host', name }, onDay(day))
const credentialsOf = own => new HeldCredentials({ roots: root.chain, own, wallMs: () => NOW_MS })

/** Credentials with which a node's TLS asks the student about each chain. */
function studentCredentials({ isTrusted }, thrown) {
  const isAccepted = (chain, name) => {
    try {
      const certificates = chain.map(der => new X509Certificate(der))
      return isTrusted(certificates, { root: new X509Certificate(root.chain[0].der), name, nowMs: NOW_MS })
    } catch (error) {
      thrown.push(error)
      return false
    }
  }
  const verify = (chain, _, name) => {
    ok(isAccepted(chain, name))
    return { kind: 'host', name, groups: [], serial: '', untilMs: NOW_MS + DAY_MS }
  }
  return { own: null, roots: '', verify, lapseOf: () => null }
}

/** Two clients call a server with this key and chain: the student's, and one with Putnext's own check. */
async function compare(exercise, holder, isGood, message) {
  const { world, lab } = await startLab({
    nodes: { server: {}, student: {}, usual: {} },
    links: ['student -- server', 'usual -- server'],
  })
  const { runtime } = lab.node('server')
  const trust = enableTrust(runtime, credentialsOf(certifiedKeyOf(holder)))
  const listener = TcpListener.open(runtime, { port: PORT })
  listener.onConnection = () => {
    for (let one = listener.accept(); one !== null; one = listener.accept())
      trust.seal(one.stream, { role: 'server', allowsAnonymous: true })
  }
  const connects = async (name, credentials) => {
    const client = lab.node(name).runtime
    const { stream } = TcpConnection.connect(client, { address: '10.77.1.2', port: PORT })
    const seal = enableTrust(client, credentials).seal(stream, { role: 'client', serverName: BANK })
    await world.run(100)
    return seal.isSealed
  }
  const thrown = []
  const yours = await connects('student', studentCredentials(exercise, thrown))
  if (thrown.length > 0) throw thrown[0]
  const usual = await connects('usual', credentialsOf(null))
  ok(usual === isGood, "the check is wrong: Putnext's own client decides otherwise")
  ok(yours === usual, message)
}

const accepts = (exercise, holder, message) => compare(exercise, holder, true, message)
const refuses = (exercise, holder, message) => compare(exercise, holder, false, message)

export const checks = {
  'the bank is accepted': async exercise => {
    await accepts(
      exercise,
      issue(authority, BANK),
      'the root signed the authority, and that the bank: return true',
    )
    await accepts(
      exercise,
      issue(root, BANK),
      'the root itself signed the bank: a chain may have one certificate',
    )
  },

  'a good certificate for another name is refused': exercise =>
    refuses(exercise, issue(authority, `${BANK}.org`), `you took ${BANK}.org for the bank: check the name`),

  'every signature up to your root is checked': async exercise => {
    const ownRoot = makeRoot('school', onDay(0))
    const { key, chain } = issue(makeAuthority(ownRoot, 'school authority', onDay(0)), BANK)
    await refuses(
      exercise,
      { key, chain },
      "Mallory's authority has the right name, but your root did not sign it",
    )
    const forged = issue({ ...authority, key }, BANK)
    await refuses(exercise, forged, 'this certificate names the real authority, but Mallory signed it')
    const rooted = { key, chain: [...chain, ...ownRoot.chain] }
    await refuses(exercise, rooted, 'Mallory sent a root of her own, which signs itself: only yours counts')
  },

  'only an authority may issue certificates': exercise =>
    refuses(
      exercise,
      issue(issue(authority, 'mallory.example'), BANK),
      'Mallory signed it with her own good certificate: check `ca`',
    ),

  'each certificate counts only in its time': async exercise => {
    await refuses(exercise, issue(authority, BANK, -7), 'it expired six days ago: check the times')
    await refuses(exercise, issue(authority, BANK, 7), 'it is valid only from next week on: check both times')
    // Putnext lets no certificate outlive its issuer's, so the issuer's end is hidden from it here.
    const old = makeAuthority(root, 'old authority', { ...onDay(-7), lifetimeMs: DAY_MS })
    const stolen = { ...old, chain: [{ ...old.chain[0], untilMs: NOW_MS + DAY_MS }] }
    await refuses(
      exercise,
      issue(stolen, BANK),
      'its authority has expired: check the times of the whole chain',
    )
  },
}
