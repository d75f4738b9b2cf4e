import { ok } from 'node:assert/strict'
import { randomBytes, sign, X509Certificate } from 'node:crypto'
import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
import { startLab } from 'putnext/sim'
import { HostRandom, issueKey, makeAuthority, makeRoot } from 'putnext/trust'
import { xdr } from 'putnext/xdr'

export const labs = {
  expiry: 'lab.yaml',
  impostor: '../../examples/labs/attacks/3-man-in-the-middle.yaml',
}
export const opening = { filter: { kinds: ['trust', 'service', 'fault', 'finding'] } }

const DAY_MS = 86_400_000
const NOW = { nowMs: Date.UTC(2030, 0, 1), random: new HostRandom() }
const LAST_WEEK = { ...NOW, nowMs: NOW.nowMs - 7 * DAY_MS }
const PROGRAM = { program: 0x2000_0502, version: 1 }
const PROVE = {
  ...{ ...PROGRAM, name: 'PROVE', procedure: 1, isIdempotent: true, argument: xdr.opaque(32) },
  result: xdr.struct(() => ({ chain: xdr.array(xdr.opaque(4_096), 8), proof: xdr.opaque(256) })),
}

const root = makeRoot('school', LAST_WEEK)
const authority = makeAuthority(root, 'school authority', LAST_WEEK)
const issue = (issuer, name, when = NOW) => issueKey(issuer, { kind: 'host', name }, when)
const bank = issue(authority, 'bank.example')
const mallory = issue(authority, 'mallory.example')

/** Calls a server that shows this chain and signs with this key. @returns true if the student takes it for the bank */
async function isBelieved({ isProved }, { chain, key }) {
  const { world, lab } = await startLab({ nodes: { client: {}, server: {} }, links: ['client -- server'] })
  const prove = challenge => ({ chain: chain.map(({ der }) => der), proof: sign('sha256', challenge, key) })
  const server = new RpcServer(lab.node('server'))
  server.add({ ...PROGRAM, name: 'PROVER', handlers: [rpcHandler(PROVE, prove)] })
  const [{ port }] = await world.until(server.listen({ port: 7_000 }))
  const client = RpcClient.connect(lab.node('client'), { address: 'server', port, transport: 'tcp' })
  const challenge = randomBytes(32)
  const answer = await world.until(client.then(connected => connected.call(PROVE, challenge)))
  return isProved(
    { chain: answer.chain.map(der => new X509Certificate(der)), proof: answer.proof },
    { root: new X509Certificate(root.chain[0].der), name: 'bank.example', challenge, nowMs: NOW.nowMs },
  )
}

const refuses = async (exercise, holder, message) => ok(!(await isBelieved(exercise, holder)), message)

export const checks = {
  'the bank is accepted': async exercise =>
    ok(
      await isBelieved(exercise, bank),
      'the root signed the authority, and that signed the bank: return true',
    ),

  'a good certificate for another name is refused': exercise =>
    refuses(exercise, mallory, 'you took mallory.example for the bank: check the name'),

  'a copy of the certificate, without its key, is refused': exercise =>
    refuses(
      exercise,
      { ...bank, key: mallory.key },
      'certificates are public, and Mallory has a copy: check the proof',
    ),

  'every signature up to the root is checked': async exercise => {
    const own = makeAuthority(makeRoot('school', NOW), 'school authority', NOW)
    await refuses(
      exercise,
      issue(own, 'bank.example'),
      "Mallory's authority has the right name, but your root did not sign it",
    )
    const forged = issue({ ...authority, key: mallory.key }, 'bank.example')
    await refuses(exercise, forged, 'this certificate names the real authority, but Mallory signed it')
  },

  'only an authority may issue certificates': exercise =>
    refuses(
      exercise,
      issue(mallory, 'bank.example'),
      'Mallory signed it with her own good certificate: check `ca`',
    ),

  'an expired certificate is refused': exercise =>
    refuses(
      exercise,
      issue(authority, 'bank.example', LAST_WEEK),
      'it expired six days ago: check the times',
    ),
}
